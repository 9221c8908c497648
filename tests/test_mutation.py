"""The choice of mutants, and of the tests that judge them."""

from pathlib import Path

import pytest

from tests.tools.mutation.mutants import TARGETS, affected_lines, changes_code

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
    ("old", "new", "counts"), [(">", ">=", True), ("|", "+", False), (">", "> >", False)]
)
def test_only_valid_changes_to_code_count_as_mutants(old, new, counts) -> None:
    assert changes_code(SOURCE, SOURCE.replace(old, new)) is counts


@pytest.mark.parametrize(("line", "expected"), [(1, range(1, 7)), (2, range(2, 6)), (5, range(4, 6))])
def test_mutant_affects_its_statement_its_function_or_the_whole_file(line, expected) -> None:
    assert affected_lines(SOURCE, line) == expected
