"""The command that a plan shows makes the same change, so that copying it never deletes more."""

from pathlib import Path

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.abort_transaction import AbortTransaction
from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.changes.operations.delete_quota import DeleteQuota
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_schema import DeleteSchema
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.operations.delete_user import DeleteUser
from ktui.adapters.changes.operations.elect_unclean import ElectUnclean
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.tui.cli.changes.change_command import parse_field_values
from tests.adapters.changes.examples import REGISTRY
from tests.tui.cli.example_parser import parse


@pytest.mark.parametrize(
    "change",
    [
        DeleteRecords("orders", 5),
        DeleteRecords("orders", time_ms=0),
        DeleteRecords("orders", time_ms=1_700_000_000_001, partitions=(0, 2), ignores_tiered_storage=True),
        AbortTransaction("orders", 1, 12),
        DeleteGroupOffsets("billing", ("a", "b")),
        DeleteQuota({"user": "ann"}, keys=("producer_byte_rate", "consumer_byte_rate")),
        DeleteUser("ann", ("SCRAM-SHA-256", "SCRAM-SHA-512")),
    ],
    ids=lambda change: type(change).__name__,
)
def test_command_of_a_change_parses_to_that_change(change: Change) -> None:
    operation = operation_for(change)
    given = parse(list(operation.command_args(change))).params
    assert operation.build_change(parse_field_values(operation, given)) == change


@pytest.mark.parametrize(
    ("change", "start"),
    [
        (DeleteTopic("a"), "topic delete a --confirm a"),
        (
            DeleteTopics((DeleteTopic("a", backup_directory=Path("d")), DeleteTopic("b"))),
            "topic delete a b --backup d ",
        ),
        (DeleteSchema(REGISTRY, "a"), "schema delete a --confirm"),
        (DeleteSchema(REGISTRY, "a", 2, True), "schema delete a 2 --permanent --confirm"),
        (CancelReassignment({"a": (1,)}, allows_unclean=True), "partition cancel a:1 --allow-unclean"),
        (ElectUnclean("a"), "partition elect --unclean a "),
        (ElectUnclean("a", (1,)), "partition elect --unclean a:1 "),
        (DeleteRecords("a", 5), "topic delete-records a --before-offset 5 --confirm"),
    ],
)
def test_command_has_the_scope_and_options_of_its_change(change: Change, start: str) -> None:
    words = list(operation_for(change).command_args(change))
    assert " ".join(words).startswith(start)
    parse(words)


def test_cancelling_all_reassignments_takes_no_value() -> None:
    assert parse(["partition", "cancel", "--all"]).params["is_all"] is True
