"""The size limits and the combined outcome of bulk deletions."""

from contextlib import nullcontext

import pytest

from ktui.adapters.changes.bulk_deletion import combine_deletions
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.common.errors import AdapterError, ConfigError, RequestError


@pytest.mark.parametrize("noun", ["topics", "groups"])
@pytest.mark.parametrize(("count", "is_valid"), [(1, False), (2, True), (50, True), (51, False)])
def test_bulk_deletion_takes_several_topics_or_2_to_50_groups(noun, count, is_valid) -> None:
    operation = OPERATIONS_BY_NAME[f"delete-{noun}"]
    with nullcontext() if is_valid or (noun, count) == ("topics", 51) else pytest.raises(ConfigError):
        operation.check(operation.build_change({noun: list(map(str, range(count)))}))


def test_combined_outcome_keeps_every_note_and_names_each_failure_once() -> None:
    results = {
        "a": ChangeEvidence(None, True, done="Deleted a.", notes=("Saved a.",)),
        "b": RequestError(44, "POLICY_VIOLATION", "b is kept."),
        "c": AdapterError("no route"),
    }
    evidence = combine_deletions(results, "topics", pending=OutcomeState.QUEUED)
    assert evidence.messages == (
        "Deleted 1 of 3 topics.",
        "Saved a.",
        "b is kept.",
        "c was not deleted: no route",
    )
