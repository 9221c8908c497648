"""The confirmation of a change."""

import pytest

from ktui.adapters.changes.change import YES, Confirmation


@pytest.mark.parametrize(("name", "expected"), [("a b", False), (" a", True), ("a ", True)])
def test_invisible_spaces_in_a_name_are_pointed_out(name: str, expected: bool) -> None:
    assert Confirmation.name(name).has_surrounding_spaces is expected


@pytest.mark.parametrize(
    ("confirmation", "ending"),
    [
        (YES, "not confirmed"),
        (Confirmation.name("a"), "name was not entered"),
        (Confirmation.phrase("a b"), "phrase was not entered"),
    ],
)
def test_missing_confirmation_is_named_by_its_kind(confirmation: Confirmation, ending: str) -> None:
    assert confirmation.rejection_reason(None).endswith(ending)
