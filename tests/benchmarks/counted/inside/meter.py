"""Counts the Python and compiled function calls of all threads, and can be read while it counts."""

import sys
from collections import Counter
from functools import _lru_cache_wrapper, partial

CALL_S = 2.5e-7
"""The CPU time that ktui is told a call takes, so that it slices long work as on a real machine."""

# A cache of size zero counts its calls as misses, and `slice` accepts a profiler's three arguments. Both are
# compiled, which makes this several times as fast as the profile function of `tests.support.calls`.
count_event = _lru_cache_wrapper(slice, 0, False, max)
# `max` picks the misses from the statistics. Through `partial`, reading them is not itself an event.
_events = partial(count_event.cache_info)
by_function = Counter()


def count_by_function(frame, event, argument):
    """Also attribute each call to the innermost function of ktui."""
    count_event(frame, event, argument)
    if event in ("call", "c_call"):
        while frame.f_back and not frame.f_globals.get("__name__", "").startswith("ktui."):
            frame = frame.f_back
        module = str(frame.f_globals.get("__name__")).replace("._", ".")  # The same name in every version.
        by_function[f"{module}:{frame.f_code.co_qualname}"] += 1


PROFILERS = {"calls": count_event, "functions": count_by_function, "instructions": None, "nothing": None}


def uncounted(function):
    """Wrap a function so that the calls that it makes are not counted."""

    def run(*arguments, **options):
        profile = sys.getprofile()
        sys.setprofile(None)
        try:
            return function(*arguments, **options)
        finally:
            sys.setprofile(profile)

    return run


def calls():
    """Return the number of calls so far. Each has two events, its start and its end."""
    return _events() // 2


def cpu_seconds():
    return _events() // 2 * CALL_S


class LongestCallback:
    """The most calls that one callback of an event loop has made."""

    def __init__(self):
        self._calls = 0

    def observe(self, handle_class, profiler):
        run = handle_class._run

        @uncounted
        def run_and_compare(handle):
            before = calls()
            sys.setprofile(profiler)
            run(handle)
            sys.setprofile(None)
            self._calls = max(self._calls, calls() - before)

        handle_class._run = run_and_compare

    def take(self):
        longest = self._calls
        self._calls = 0
        return longest
