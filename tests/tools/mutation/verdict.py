"""Decides whether a mutant caused a failure, as opposed to load, a flaky test or a broken tool."""

from collections.abc import Callable

Run = Callable[[list[str]], list[str]]
"""Runs tests up to the first failure. Returns the failed test, all tests if none could start, or nothing."""


def catching_test(tests: list[str], mutated: Run, original: Run) -> str | None:
    """Return a test that fails with the mutant, then passes without it, and then fails with it again."""
    while tests and (failed := mutated(tests)):
        if not original(failed) and mutated(failed):
            return failed[0]
        print(f"ignoring an unreliable failure of {failed[0]}", flush=True)  # noqa: T201
        tests = tests[tests.index(failed[-1]) + 1 :]
    return None
