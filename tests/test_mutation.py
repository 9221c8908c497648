"""The choice of mutants, and of the tests that judge them."""

import tomllib
from pathlib import Path

import pytest

from tests.tools.mutation.mutants import TARGETS, affected_lines, changes_code, equates_enum_member
from tests.tools.mutation.verdict import catching_test

SOURCE = """LIMIT = 1
def check(value: int | None, margin=2):
    if value:
        return (value
            > LIMIT)
"""


def test_every_mutation_target_exists() -> None:
    adapters = Path(__file__).parents[1] / "adapters"
    assert [each for each in " ".join(TARGETS.values()).split() if not any(adapters.glob(each))] == []


@pytest.mark.parametrize(
    ("old", "new", "counts"),
    [(">", ">=", True), ("|", "+", False), (">", "> >", False), ("> LIMIT", "is 1", False)],
)
def test_only_valid_changes_to_code_count_as_mutants(old, new, counts) -> None:
    assert changes_code(SOURCE, SOURCE.replace(old, new)) is counts


@pytest.mark.parametrize(("line", "expected"), [(1, range(1, 7)), (2, range(2, 6)), (5, range(4, 6))])
def test_mutant_affects_its_statement_its_function_or_the_whole_file(line, expected) -> None:
    assert affected_lines(SOURCE, line) == expected


@pytest.mark.parametrize(
    ("mutated", "original", "expected"),
    [
        pytest.param([""], [], None, id="survivor"),
        pytest.param(["a", "a"], [""], "a", id="caught"),
        pytest.param(["a", "", ""], [""], None, id="flaky test"),
        pytest.param(["a", "b", "b"], ["a", ""], "b", id="overloaded test before a reliable one"),
        pytest.param(["ab"], ["ab"], None, id="pytest cannot start"),
        pytest.param(["ab", "ab"], [""], "a", id="mutant cannot be imported"),
    ],
)
def test_mutant_is_caught_only_by_a_repeated_failure_that_needs_it(mutated, original, expected) -> None:
    def failing(runs: list[str]):
        remaining = iter(runs)
        return lambda _: list(next(remaining))

    assert catching_test(["a", "b"], failing(mutated), failing(original)) == expected


@pytest.mark.slow
def test_each_equivalent_mutant_has_a_reason_and_is_unambiguous() -> None:
    root = Path(__file__).parents[1]
    for each in tomllib.loads((root / "tests/tools/mutation/equivalent.toml").read_text())["mutant"]:
        lines = [f"- {line.strip()}" for line in (root / each["path"]).read_text().splitlines()]
        assert lines.count(each["change"].strip().splitlines()[0]) == each.get("lines", 1), each
        assert each["reason"]


@pytest.mark.parametrize(
    ("old", "new", "is_equivalent"),
    [
        ("a is UNKNOWN", "a == UNKNOWN", True),
        ("a is UNKNOWN or b is not Mode.KRAFT", "a is UNKNOWN or b != Mode.KRAFT", True),
        ("a is Mode.KRAFT", "a != Mode.KRAFT", False),
        ("a is Mode.KRAFT", "a >= Mode.KRAFT", False),
        ("a == ErrorCode.NONE", "a is ErrorCode.NONE", False),
        ("a is ALL_HEALTHY", "a == ALL_HEALTHY", False),
        ("a is Mode.KRAFT.value", "a == Mode.KRAFT.value", False),
    ],
)
def test_only_identity_with_an_enum_member_is_the_same_as_equality(old, new, is_equivalent) -> None:
    assert equates_enum_member(f"- {old}\n+ {new}") is is_equivalent
