"""The name filter typed after `/`: a substring, `!substring` to exclude, or `~regex`.

In a substring, `*` matches any text, as in topic patterns. `pay.*` means the same as `pay*`.
"""

import re
import warnings
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from time import perf_counter
from typing import Final

from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError, preload_regex, safe_search
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone

_WILDCARD: Final = re.compile(r"(?:\.?\*)+")
_REGEX_CHARACTERS: Final = re.compile(r"[\^$|\\\[(+]")
"""The regular expression operators that cannot occur in a topic name."""
_INITIAL_BUDGET_S: Final = 1.0
_BUDGET_PER_NAME_S: Final = 0.002
"""The average matching time allowed per name. Thousands of slightly slow matches would also freeze the screen."""


class _BudgetedRegex:
    """A case-insensitive regular expression that disables itself if it is invalid or too slow."""

    def __init__(self, source: str) -> None:
        self.why_not: str | None = None
        """The reason that the expression cannot be used, or None."""
        self._budget_s = _INITIAL_BUDGET_S
        """The remaining time budget. Each name adds a little to it."""
        try:
            # The warning would be printed over the screen.
            with warnings.catch_warnings(action="ignore", category=FutureWarning):
                self._compiled = re.compile(source, re.IGNORECASE)
        except (re.error, OverflowError, RecursionError) as error:
            self.why_not = f"invalid regular expression: {error}"

    def fits(self, name: str) -> bool | None:
        """Return whether the expression matches the name, or None if it is invalid or too slow."""
        if self.why_not is not None:
            return None
        started_at = perf_counter()
        try:
            found = safe_search(self._compiled, name)
        except RegexTimeoutError:
            found = None
        self._budget_s += _BUDGET_PER_NAME_S - (perf_counter() - started_at)
        if found is None or self._budget_s < 0:
            self.why_not = "this regular expression is too slow: use fewer + and * operators"
            return None
        return found


@dataclass(frozen=True)
class NameFilter:
    """A case-insensitive name filter that supports substrings, wildcards, negation and regular expressions.

    An unusable regular expression matches nothing, and `error` gives the reason.
    """

    text: str = ""

    @property
    def is_empty(self) -> bool:
        """Return whether the filter has no pattern and therefore matches every name."""
        return not self._pattern

    @property
    def is_inverse(self) -> bool:
        """Return whether the filter starts with `!` and excludes its matches."""
        return self.text.lstrip().startswith("!")

    @property
    def _pattern(self) -> str:
        """Return the pattern without the `!` and `~` prefixes."""
        return (
            self.text_without_negation.removeprefix("~").lstrip()
            if self.is_regex
            else self.text_without_negation.rstrip()
        )

    @property
    def text_without_negation(self) -> str:
        """Return the text without the `!` prefix and leading spaces, which pasted names often have."""
        return self.text.lstrip().removeprefix("!").lstrip()

    @property
    def is_regex(self) -> bool:
        """Return whether the `~` prefix marks the pattern as a regular expression."""
        return self.text_without_negation.startswith("~")

    @property
    def no_match_summary(self) -> str:
        return f"No matches for /{safe(self.text)}. Press esc to clear the filter."

    @property
    def no_match_message(self) -> str:
        """Return the message for an empty result, with a hint if the pattern looks like a regular expression."""
        text = self.no_match_summary
        if self.is_regex or _REGEX_CHARACTERS.search(self._pattern) is None:
            return text
        return f"{text} For a regular expression, use /~{safe(self._pattern)}"

    @property
    def note(self) -> Line:
        """Return the filter text or its error for display beside the title, or an empty line if there is no filter."""
        if self.is_empty:
            return ()
        return (
            TextRun(safe(self.error), Tone.BAD)
            if self.error
            else TextRun(f"/{safe(self.text)}", Tone.ACCENT),
        )

    @property
    def error(self) -> str | None:
        """Return the reason that the regular expression cannot be used, or None if no problem is known yet."""
        return self._regex.why_not if self.is_regex else None

    @cached_property
    def _regex(self) -> _BudgetedRegex:
        """Return the compiled regular expression with its time budget."""
        return _BudgetedRegex(self._pattern)

    @cached_property
    def matches(self) -> Callable[[str], bool]:
        """Return a predicate that tests whether a name passes the filter."""
        if self.is_regex:
            preload_regex()
        if self.is_empty:
            return lambda name: True
        inverse = self.is_inverse
        if self.is_regex:
            fits = self._regex.fits
            is_wanted = not inverse
            return lambda name: fits(name) is is_wanted
        if "*" in self._pattern:
            first, *rest = map(re.escape, _WILDCARD.split(self._pattern))
            # The first occurrence of each part is as good as any other, so atomic groups avoid backtracking.
            parts = (first, *(f"(?>.*?{part})" for part in rest))
            search = re.compile("".join(parts), re.IGNORECASE | re.DOTALL).search
            return lambda name: (search(name) is None) is inverse
        wanted = self._pattern.lower()
        return lambda name: (wanted not in name.lower()) is inverse


def matches_fields(matches: Callable[[str], bool], *fields: str) -> bool:
    """Return whether a row with several texts passes a filter. A negated one, which passes "", must pass them all."""
    return (all if matches("") else any)(map(matches, fields))
