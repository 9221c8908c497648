"""The registry names its operations in strings, which must agree with the classes."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.registry import OPERATIONS, OPERATIONS_BY_NAME, operation_for
from ktui.adapters.changes.topic_spec import CreateTopic


def test_every_operation_is_found_by_its_name_and_by_its_change() -> None:
    assert [operation.name for operation in OPERATIONS] == list(OPERATIONS_BY_NAME)
    for operation in OPERATIONS:
        assert operation_for(object.__new__(operation.change)) is operation


def test_a_change_that_only_shares_the_name_of_a_registered_one_has_no_operation() -> None:
    with pytest.raises(KeyError):
        operation_for(object.__new__(type("CreateTopic", (CreateTopic,), {})))


def test_registry_can_be_copied_merged_and_patched_like_a_dict(monkeypatch: pytest.MonkeyPatch) -> None:
    expected = {operation.name: operation for operation in OPERATIONS}
    assert OPERATIONS_BY_NAME.copy() == OPERATIONS_BY_NAME | {} == {} | OPERATIONS_BY_NAME == expected
    replacement = type(expected["create-topic"])()
    monkeypatch.setitem(OPERATIONS_BY_NAME, "create-topic", replacement)
    assert OPERATIONS_BY_NAME["create-topic"] is replacement
