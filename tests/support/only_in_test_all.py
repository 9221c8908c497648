"""Reads `tests/only_in_test_all.txt`, and marks the tests that it names as `thorough`."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

import pytest

TESTS: Final = Path(__file__).parents[1]
LIST: Final = TESTS / "only_in_test_all.txt"
UNMATCHED: Final = pytest.StashKey[list[str]]()
"""Cases that the list names and their test does not have."""


@dataclass(frozen=True)
class Entry:
    """A test function, and which of its cases are meant."""

    file: Path
    function: str
    patterns: Sequence[str] = ()
    are_exceptions: bool = True

    def names(self, case: str) -> bool:
        return any(fnmatchcase(case, pattern) for pattern in self.patterns) is not self.are_exceptions

    def unmatched(self, cases: Sequence[str]) -> list[str]:
        return [each for each in self.patterns if not any(fnmatchcase(case, each) for case in cases)]


def entries(text: str) -> Iterator[Entry]:
    """The head of the list says how it is written."""
    file = TESTS
    for line in text.splitlines():
        match line.partition("#")[0].split():
            case []:
                pass
            case [path] if path.endswith(".py"):
                file = TESTS / path
            case [function]:
                yield Entry(file, function)
            case [function, "only" | "but" as word, *patterns] if patterns:
                yield Entry(file, function, patterns, are_exceptions=word == "but")
            case _:
                raise pytest.UsageError(f"{LIST.name}: {line.strip()!r} is neither a file nor a test")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Before `-m` chooses."""
    collected: dict[tuple[Path, str], dict[str, pytest.Item]] = defaultdict(dict)
    for item in items:
        function, _, case = item.name.partition("[")
        collected[item.path, function][case.removesuffix("]")] = item
    unmatched = config.stash[UNMATCHED] = []
    for entry in entries(LIST.read_text(encoding="utf-8")):
        if cases := collected.get((entry.file, entry.function)):
            unmatched += [f"{entry.function}[{pattern}]" for pattern in entry.unmatched(list(cases))]
            for case in filter(entry.names, cases):
                cases[case].add_marker(pytest.mark.thorough)
