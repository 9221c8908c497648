"""The list of what only `test-all` runs names tests that exist."""

from __future__ import annotations

import pytest

from tests.support.only_in_test_all import LIST, TESTS, UNMATCHED, entries


def test_every_test_that_it_names_exists() -> None:
    missing = [
        f"{entry.file.relative_to(TESTS)}::{entry.function}"
        for entry in entries(LIST.read_text(encoding="utf-8"))
        if not entry.file.is_file() or f"def {entry.function}(" not in entry.file.read_text(encoding="utf-8")
    ]
    assert missing == [], f"renamed or gone: mend {LIST}"


def test_every_case_that_it_names_exists(pytestconfig: pytest.Config) -> None:
    """Of the tests that this run has collected."""
    assert pytestconfig.stash[UNMATCHED] == [], f"renamed or gone: mend {LIST}"


def test_an_entry_means_all_cases_some_or_all_but_some() -> None:
    read = list(entries("a/test_b.py\n  test_c  # why\n  test_d only 1 2*\n\n  test_e but 1 9\n"))
    cases = ["1", "20", "3"]
    assert [list(filter(entry.names, cases)) for entry in read] == [cases, ["1", "20"], ["20", "3"]]
    assert [entry.unmatched(cases) for entry in read] == [[], [], ["9"]]
    assert {entry.file for entry in read} == {TESTS / "a/test_b.py"}
    with pytest.raises(pytest.UsageError, match="test_c but"):
        list(entries("test_c but"))
