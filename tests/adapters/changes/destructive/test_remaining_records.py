"""Destructive operations under faults: which records and offsets remain in the cluster, and in the backups.

The rows run on virtual time and need no server, so a failure is never retried.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import AdvertisedAddressError, UnknownOutcomeError
from ktui.adapters.common.request_errors import PreconditionError
from tests.adapters.changes.destructive import faults
from tests.adapters.changes.destructive.faults import LATE
from tests.adapters.changes.destructive.scenario import (
    AUDIT,
    BACKUPS,
    BOOTSTRAP,
    COMMITTED,
    GROUP,
    ORDERS,
    TOPICS,
    UNREADABLE,
    Fault,
    Scenario,
    Trigger,
    after,
    after_backup,
    after_final_offsets,
    after_plan,
    after_requests,
    at_start,
    backed_up,
    before,
)
from tests.support.clusters.simulated.partition import NOW_MS
from tests.support.virtual_time import run_virtual

Records = Mapping[str, Sequence[Iterable[int]] | None]


@dataclass(frozen=True)
class Row:
    """A change, its faults and its result. Topics and offsets that a row does not name must stay as they were."""

    change: Change
    faults: Mapping[Trigger, Fault]
    outcome: object
    topics: Records = field(default_factory=dict)
    """The records in each partition afterwards, or None for a deleted topic."""
    backups: Records = field(default_factory=dict)
    offsets: Mapping[tuple[str, int], int] = field(default_factory=dict)


DONE = OutcomeState.DONE
INCOMPLETE = OutcomeState.INCOMPLETE
KEPT = GuardName.BACKUP
GROWN: Final = ([*ORDERS[0], LATE], ORDERS[1])
WITHOUT_MIDDLE_BATCH: Final = ([0, 1, 2, 6, 7, 8], ORDERS[1])
OTHER: Final = (range(500, 509), range(600, 609))
RECREATE: Final = faults.create("orders", *OTHER)
STALE_LEADER: Final = faults.together(faults.cut_off(BOOTSTRAP), faults.produce(partition=1))
"""The bootstrap server is cut off, and the new leader of its partition gets a record."""
GROWN_ON_NEW_LEADER: Final = (ORDERS[0], [*ORDERS[1], LATE])
DISPUTE: Final = faults.together(faults.freeze(1), faults.freeze(BOOTSTRAP), RECREATE)
"""Two brokers that are still registered have missed the recreation of the topic."""
NO_COMMITS: Final = {"__consumer_offsets": [[]]}
TIER_INDEX: Final = "__remote_log_metadata"

DELETE: Final = DeleteTopic("orders", backup_directory=BACKUPS)
DELETE_TOPIC: Final = {
    "no fault": Row(DELETE, {}, DONE, {"orders": None}, {"orders": ORDERS}),
    "no backup requested": Row(DeleteTopic("orders"), {}, DONE, {"orders": None}),
    "write after the plan": Row(
        DELETE, {after_plan: faults.produce()}, DONE, {"orders": None}, {"orders": GROWN}
    ),
    "write to an empty topic after the plan": Row(
        DeleteTopic("new"),
        {at_start: faults.create("new", []), after_plan: faults.produce("new")},
        GuardName.OUTDATED,
        {"new": [[LATE]]},
    ),
    "topic stays empty": Row(DeleteTopic("new"), {at_start: faults.create("new", [])}, DONE),
    "write during the backup": Row(
        DELETE, {before(ApiKey.FETCH): faults.produce()}, KEPT, {"orders": GROWN}, {"orders": ORDERS}
    ),
    "write while the final offsets are saved": Row(
        DELETE,
        {before(ApiKey.FETCH): faults.commit(7), after_final_offsets: faults.produce()},
        KEPT,
        {"orders": GROWN},
        {"orders": ORDERS},
        {("orders", 0): 7},
    ),
    "coordinator takes over late": Row(
        DELETE,
        {
            after_plan: faults.restart_coordinator,
            after_requests(ApiKey.DESCRIBE_GROUPS, 20): faults.coordinate_on(3),
        },
        DONE,
        {"orders": None, **NO_COMMITS},
        {"orders": ORDERS},
    ),
    "coordinator has not taken over": Row(
        DELETE, {at_start: faults.restart_coordinator}, KEPT, NO_COMMITS, {"orders": ORDERS}
    ),
    "coordinator restarts during the backup": Row(
        DELETE, {before(ApiKey.FETCH): faults.restart_coordinator}, KEPT, NO_COMMITS, {"orders": ORDERS}
    ),
    "throttled deletion": Row(
        DELETE, {at_start: faults.throttle_deletion}, DONE, {"orders": None}, {"orders": ORDERS}
    ),
    "write during the wait for the quota": Row(
        DELETE,
        {at_start: faults.throttle_deletion, after(ApiKey.DELETE_TOPICS): faults.produce()},
        KEPT,
        {"orders": GROWN},
        {"orders": ORDERS},
    ),
    "controller moves": Row(
        DELETE, {at_start: faults.move_controller}, DONE, {"orders": None}, {"orders": ORDERS}
    ),
    "write while the controller moves": Row(
        DELETE,
        {at_start: faults.move_controller, before(ApiKey.DELETE_TOPICS): faults.produce()},
        KEPT,
        {"orders": GROWN},
        {"orders": ORDERS},
    ),
    "write above the high watermark": Row(
        DELETE, {at_start: faults.produce_unreplicated}, KEPT, {"orders": GROWN}, {"orders": ORDERS}
    ),
    "new partition": Row(
        DELETE,
        {after_backup("orders"): faults.add_partition},
        KEPT,
        {"orders": (*ORDERS, [LATE])},
        {"orders": ORDERS},
    ),
    "open transaction": Row(
        DELETE, {at_start: faults.begin_transaction}, KEPT, {"orders": GROWN}, {"orders": ORDERS}
    ),
    "committed transaction": Row(
        DELETE,
        {at_start: faults.begin_transaction, after_plan: faults.end_transaction(commit=True)},
        DONE,
        {"orders": None},
        {"orders": GROWN},
    ),
    "aborted transaction": Row(
        DELETE,
        {at_start: faults.begin_transaction, after_plan: faults.end_transaction(commit=False)},
        DONE,
        {"orders": None},
        {"orders": ORDERS},
    ),
    "compacted topic": Row(
        DELETE,
        {at_start: faults.compact_middle_batch},
        DONE,
        {"orders": None},
        {"orders": WITHOUT_MIDDLE_BATCH},
    ),
    "hole without compaction": Row(
        DELETE,
        {at_start: faults.lose_middle_batch},
        KEPT,
        {"orders": WITHOUT_MIDDLE_BATCH},
        {"orders": WITHOUT_MIDDLE_BATCH},
    ),
    "topic that was once compacted": Row(
        replace(DELETE, assumes_compaction=True),
        {at_start: faults.lose_middle_batch},
        DONE,
        {"orders": None},
        {"orders": WITHOUT_MIDDLE_BATCH},
    ),
    "fetches stay empty": Row(
        DELETE, {at_start: faults.withhold_last_batch}, KEPT, backups={"orders": (range(6), ORDERS[1])}
    ),
    "fetches of a compacted topic stay empty on another server": Row(
        DELETE,
        {
            at_start: faults.together(
                faults.run_another_server, faults.compact_middle_batch, faults.withhold_last_batch
            )
        },
        KEPT,
        {"orders": WITHOUT_MIDDLE_BATCH},
        {"orders": (range(3), ORDERS[1])},
    ),
    "retention after the plan": Row(
        DELETE,
        {after_plan: faults.expire_before(4)},
        DONE,
        {"orders": None},
        {"orders": (range(4, 9), ORDERS[1])},
    ),
    "leader change": Row(
        DELETE, {before(ApiKey.FETCH): faults.move_leaders}, DONE, {"orders": None}, {"orders": ORDERS}
    ),
    "log rewritten up to the same end offset": Row(
        DELETE,
        {after_backup("orders"): faults.rewrite_to_same_end},
        KEPT,
        {"orders": ([0, 1, 2, *[LATE] * 6], ORDERS[1])},
        {"orders": ORDERS},
    ),
    "damaged record": Row(
        DELETE,
        {at_start: faults.flip_bit(batch=1, byte=-2)},
        KEPT,
        backups={"orders.incomplete": WITHOUT_MIDDLE_BATCH},
    ),
    "damaged base offset": Row(
        DELETE,
        {at_start: faults.flip_bit(batch=1, byte=6)},
        KEPT,
        backups={"orders.incomplete": WITHOUT_MIDDLE_BATCH},
    ),
    "damaged backup file": Row(
        DELETE, {before(ApiKey.FETCH): faults.damage_backup}, KEPT, backups={"orders": UNREADABLE}
    ),
    "offline partition": Row(DELETE, {after_plan: faults.take_offline}, KEPT),
    "no Read permission": Row(DELETE, {at_start: faults.deny_reads("orders")}, KEPT),
    "groups unreadable since the plan": Row(
        DELETE,
        {after_plan: faults.together(*[faults.lose_request(ApiKey.OFFSET_FETCH)] * 100)},
        GuardName.OUTDATED,
    ),
    "unreadable groups": Row(
        DELETE,
        {at_start: faults.together(*[faults.lose_request(ApiKey.OFFSET_FETCH)] * 100)},
        KEPT,
        backups={"orders": ORDERS},
    ),
    "unreachable replica": Row(DELETE, {at_start: faults.disconnect(3)}, KEPT),
    "replica hangs just before the deletion": Row(
        DELETE,
        {before(ApiKey.FETCH): faults.commit(7), after_final_offsets: faults.hang(3)},
        KEPT,
        backups={"orders": ORDERS},
        offsets={("orders", 0): 7},
    ),
    "dead replica": Row(DELETE, {at_start: faults.kill(3)}, DONE, {"orders": None}, {"orders": ORDERS}),
    "the only live replica cannot know whether the others are back": Row(
        DELETE, {at_start: faults.together(faults.kill(1), faults.kill(3))}, KEPT
    ),
    "stale leader": Row(
        DELETE, {at_start: STALE_LEADER}, DONE, {"orders": None}, {"orders": GROWN_ON_NEW_LEADER}
    ),
    "stale leader after the plan": Row(
        DELETE, {after_plan: STALE_LEADER}, DONE, {"orders": None}, {"orders": GROWN_ON_NEW_LEADER}
    ),
    "stale leader after the backup": Row(
        DELETE,
        {after_backup("orders"): STALE_LEADER},
        KEPT,
        {"orders": GROWN_ON_NEW_LEADER},
        {"orders": ORDERS},
    ),
    "stale majority": Row(
        DELETE,
        {at_start: faults.together(faults.cut_off(1, BOOTSTRAP), faults.produce())},
        DONE,
        {"orders": None},
        {"orders": GROWN},
    ),
    "stale majority and no route to the new leader": Row(
        DELETE,
        {at_start: faults.together(faults.cut_off(1, BOOTSTRAP), faults.produce(), faults.hang(3))},
        KEPT,
        {"orders": GROWN},
    ),
    "partition that the stale broker lacks": Row(
        DELETE,
        {at_start: faults.together(faults.cut_off(BOOTSTRAP), faults.add_partition)},
        DONE,
        {"orders": None},
        {"orders": (*ORDERS, [LATE])},
    ),
    "disputed topic": Row(DELETE, {after_plan: DISPUTE}, KEPT, {"orders": OTHER}),
    "recreated after the plan": Row(DELETE, {after_plan: RECREATE}, KEPT, {"orders": OTHER}),
    "recreated after the last check": Row(
        DELETE,
        {before(ApiKey.DELETE_TOPICS): RECREATE},
        ErrorCode.UNKNOWN_TOPIC_ID,
        {"orders": OTHER},
        {"orders": ORDERS},
    ),
    "lost request": Row(
        DELETE,
        {at_start: faults.lose_request(ApiKey.DELETE_TOPICS)},
        UnknownOutcomeError,
        backups={"orders": ORDERS},
    ),
    "lost response": Row(
        DELETE,
        {at_start: faults.lose_response(ApiKey.DELETE_TOPICS)},
        DONE,
        {"orders": None},
        {"orders": ORDERS},
    ),
    "stale broker still lists the deleted topic": Row(
        DELETE,
        {before(ApiKey.DELETE_TOPICS): faults.freeze(3)},
        OutcomeState.QUEUED,
        {"orders": None},
        {"orders": ORDERS},
    ),
    "index of tiered storage": Row(
        replace(DELETE, name=TIER_INDEX),
        {at_start: faults.create(TIER_INDEX, *OTHER)},
        GuardName.TIERED_STORAGE,
        {TIER_INDEX: OTHER},
    ),
}

DELETE_BOTH: Final = DeleteTopics((DELETE, replace(DELETE, name="audit")))
DELETE_TOPICS: Final = {
    "no fault": Row(
        DELETE_BOTH, {}, DONE, {"orders": None, "audit": None}, {"orders": ORDERS, "audit": AUDIT}
    ),
    "write to the first during the second backup": Row(
        DELETE_BOTH, {after_backup("audit"): faults.produce()}, KEPT, {"orders": GROWN}, TOPICS
    ),
    "write to the second while the first is deleted": Row(
        DELETE_BOTH,
        {before(ApiKey.DELETE_TOPICS): faults.produce("audit")},
        INCOMPLETE,
        {"orders": None, "audit": [[*AUDIT[0], LATE]]},
        TOPICS,
    ),
    "write to the second while the request for the first is lost": Row(
        DELETE_BOTH,
        {
            at_start: faults.lose_response(ApiKey.DELETE_TOPICS),
            before(ApiKey.DELETE_TOPICS): faults.produce("audit"),
        },
        INCOMPLETE,
        {"orders": None, "audit": [[*AUDIT[0], LATE]]},
        TOPICS,
    ),
    "write to an empty one while the first is deleted": Row(
        DeleteTopics((DeleteTopic("orders"), DeleteTopic("new"))),
        {at_start: faults.create("new", []), before(ApiKey.DELETE_TOPICS): faults.produce("new")},
        INCOMPLETE,
        {"orders": None, "new": [[LATE]]},
    ),
    "damaged record in the second": Row(
        DELETE_BOTH,
        {at_start: faults.flip_bit(batch=0, byte=-2, topic="audit")},
        KEPT,
        backups={"orders": ORDERS, "audit.incomplete": [range(203, 209)]},
    ),
    "no Read permission on the second": Row(
        DELETE_BOTH, {at_start: faults.deny_reads("audit")}, KEPT, backups={"orders": ORDERS}
    ),
    "write to an empty one after the plan": Row(
        DeleteTopics((DeleteTopic("orders"), DeleteTopic("new"))),
        {at_start: faults.create("new", []), after_plan: faults.produce("new")},
        GuardName.OUTDATED,
        {"new": [[LATE]]},
    ),
    "one is recreated": Row(
        DELETE_BOTH, {after_plan: RECREATE}, ErrorCode.UNKNOWN_TOPIC_ID, {"orders": OTHER}
    ),
    "one is the index of tiered storage": Row(
        DeleteTopics((DELETE, replace(DELETE, name=TIER_INDEX))),
        {at_start: faults.create(TIER_INDEX, *OTHER)},
        GuardName.TIERED_STORAGE,
        {TIER_INDEX: OTHER},
    ),
}

TRIM: Final = DeleteRecords("orders", offset=5)
TRIM_FIRST: Final = replace(TRIM, partitions=(0,))
TRIM_BY_TIME: Final = DeleteRecords("orders", time_ms=NOW_MS + 5)
TRIMMED: Final = (range(5, 9), range(105, 109))
DELETE_RECORDS: Final = {
    "before an offset": Row(TRIM, {}, DONE, {"orders": TRIMMED}),
    "before a time": Row(TRIM_BY_TIME, {}, DONE, {"orders": TRIMMED}),
    "one partition": Row(TRIM_FIRST, {}, DONE, {"orders": (TRIMMED[0], ORDERS[1])}),
    "write after a plan to delete all": Row(
        replace(TRIM, offset=50), {after_plan: faults.produce()}, DONE, {"orders": ([LATE], [])}
    ),
    "leader change": Row(
        TRIM, {before(ApiKey.DELETE_RECORDS): faults.move_leaders}, DONE, {"orders": TRIMMED}
    ),
    "lost response": Row(
        TRIM, {at_start: faults.lose_response(ApiKey.DELETE_RECORDS)}, DONE, {"orders": TRIMMED}
    ),
    "every request is lost": Row(
        TRIM,
        {at_start: faults.together(*[faults.lose_request(ApiKey.DELETE_RECORDS)] * 100)},
        UnknownOutcomeError,
    ),
    "offline partition": Row(TRIM, {at_start: faults.take_offline}, ErrorCode.LEADER_NOT_AVAILABLE),
    "offline after the plan": Row(
        TRIM, {after_plan: faults.take_offline}, INCOMPLETE, {"orders": (ORDERS[0], TRIMMED[1])}
    ),
    "stale leader": Row(TRIM, {at_start: STALE_LEADER}, DONE, {"orders": (TRIMMED[0], [*TRIMMED[1], LATE])}),
    "recreated behind a stale broker": Row(
        TRIM,
        {after_plan: faults.together(faults.cut_off(BOOTSTRAP), RECREATE)},
        ErrorCode.UNKNOWN_TOPIC_ID,
        {"orders": OTHER},
    ),
    "disputed topic": Row(TRIM, {at_start: DISPUTE}, PreconditionError, {"orders": OTHER}),
    "no response from a leader that may be stale": Row(
        replace(TRIM, partitions=(1,)),
        {
            at_start: faults.together(
                faults.freeze(BOOTSTRAP),
                faults.move_leaders,
                faults.hang(1, 3),
                *[faults.lose_response(ApiKey.DELETE_RECORDS)] * 100,
            )
        },
        UnknownOutcomeError,
    ),
    "hung bystander": Row(TRIM, {at_start: faults.hang(3)}, DONE, {"orders": TRIMMED}),
    "unreachable bystander": Row(TRIM, {at_start: faults.disconnect(3)}, DONE, {"orders": TRIMMED}),
    "recreated after the plan": Row(
        TRIM, {after_plan: RECREATE}, ErrorCode.UNKNOWN_TOPIC_ID, {"orders": OTHER}
    ),
    "recreated before a retry": Row(
        TRIM_FIRST,
        {at_start: faults.lose_response(ApiKey.DELETE_RECORDS), after(ApiKey.DELETE_RECORDS): RECREATE},
        UnknownOutcomeError,
        {"orders": OTHER},
    ),
    "newer records at the planned offsets": Row(
        TRIM_BY_TIME,
        {after_plan: faults.elect_unclean},
        ErrorCode.OFFSET_OUT_OF_RANGE,
        {"orders": ([0, 1, 2, LATE, LATE, LATE], ORDERS[1])},
    ),
    "index of tiered storage": Row(
        replace(TRIM, topic=TIER_INDEX),
        {at_start: faults.create(TIER_INDEX, *OTHER)},
        GuardName.TIERED_STORAGE,
        {TIER_INDEX: OTHER},
    ),
}

RESET: Final = ResetOffsets(GROUP, ResetTarget.LATEST, only=(("orders", None),))
AT_END: Final = {("orders", 0): 9, ("orders", 1): 9}
RESET_OFFSETS: Final = {
    "to the end": Row(RESET, {}, DONE, offsets=AT_END),
    "all topics": Row(replace(RESET, only=()), {}, DONE, offsets=dict.fromkeys(COMMITTED, 9)),
    "to a time": Row(
        replace(RESET, aim=ResetTarget.TIME, value=NOW_MS + 5),
        {},
        DONE,
        offsets={("orders", 0): 5, ("orders", 1): 5},
    ),
    "to an expired offset": Row(
        replace(RESET, aim=ResetTarget.OFFSET, value=1),
        {at_start: faults.expire_before(5)},
        DONE,
        {"orders": (TRIMMED[0], ORDERS[1])},
        offsets={("orders", 0): 5, ("orders", 1): 1},
    ),
    "skip a record": Row(
        ResetOffsets(GROUP, ResetTarget.SKIP, only=(("orders", (0,)),)), {}, DONE, offsets={("orders", 0): 3}
    ),
    "write after the plan": Row(
        RESET, {after_plan: faults.produce()}, DONE, {"orders": GROWN}, offsets=AT_END
    ),
    "offline partition": Row(RESET, {at_start: faults.take_offline}, INCOMPLETE, offsets={("orders", 1): 9}),
    "unreachable leader": Row(RESET, {at_start: faults.disconnect(1)}, AdvertisedAddressError),
    "stale leader and coordinator": Row(
        RESET,
        {at_start: faults.together(faults.coordinate_on(BOOTSTRAP), STALE_LEADER)},
        DONE,
        {"orders": GROWN_ON_NEW_LEADER},
        offsets={("orders", 0): 9, ("orders", 1): 10},
    ),
    "consumer that a stale coordinator lacks": Row(
        RESET,
        {
            at_start: faults.coordinate_on(BOOTSTRAP),
            after_plan: faults.together(faults.cut_off(BOOTSTRAP), faults.join_group),
        },
        ErrorCode.NON_EMPTY_GROUP,
    ),
    "disputed topic": Row(replace(RESET, only=()), {at_start: DISPUTE}, PreconditionError, {"orders": OTHER}),
    "recreated after the plan": Row(
        RESET, {after_plan: RECREATE}, ErrorCode.UNKNOWN_TOPIC_ID, {"orders": OTHER}
    ),
    "another reset after the plan": Row(
        RESET, {after_plan: faults.commit(7)}, GuardName.OUTDATED, offsets={("orders", 0): 7}
    ),
    "the same reset after the plan": Row(RESET, {after_plan: faults.commit(9)}, DONE, offsets=AT_END),
    "consumer joins": Row(RESET, {after_plan: faults.join_group}, ErrorCode.NON_EMPTY_GROUP),
    "coordinator change": Row(
        RESET, {before(ApiKey.OFFSET_COMMIT): faults.coordinate_on(1)}, DONE, offsets=AT_END
    ),
    "lost request": Row(RESET, {at_start: faults.lose_request(ApiKey.OFFSET_COMMIT)}, UnknownOutcomeError),
    "lost response": Row(RESET, {at_start: faults.lose_response(ApiKey.OFFSET_COMMIT)}, DONE, offsets=AT_END),
}

RESTORE: Final = RestoreTopic(Path("orders.jsonl.gz"), "copy", all_groups=True)
RESTORED_OFFSETS: Final = {("copy", 0): 2, ("copy", 1): 4}
CREATE_EMPTY: Final = faults.create("copy", [], [])
RESTORE_TOPIC: Final = {
    "new topic": Row(RESTORE, {}, DONE, {"copy": ORDERS}, offsets=RESTORED_OFFSETS),
    "empty topic": Row(RESTORE, {at_start: CREATE_EMPTY}, DONE, {"copy": ORDERS}, offsets=RESTORED_OFFSETS),
    "topic with records": Row(replace(RESTORE, topic="orders"), {}, GuardName.RESTORE),
    "write after the plan": Row(
        RESTORE,
        {at_start: CREATE_EMPTY, after_plan: faults.produce("copy")},
        GuardName.RESTORE,
        {"copy": ([LATE], [])},
    ),
    "topic is empty only on a stale leader": Row(
        RESTORE,
        {at_start: faults.together(CREATE_EMPTY, faults.cut_off(BOOTSTRAP), faults.produce("copy", 1))},
        GuardName.RESTORE,
        {"copy": ([], [LATE])},
    ),
    "write during the restore": Row(
        RESTORE,
        {before(ApiKey.PRODUCE): faults.produce("copy")},
        DONE,
        {"copy": ([LATE, *ORDERS[0]], ORDERS[1])},
        offsets={("copy", 0): 3, ("copy", 1): 4},
    ),
    "created after the plan": Row(
        RESTORE, {after_plan: faults.create("copy", *OTHER)}, ErrorCode.TOPIC_ALREADY_EXISTS, {"copy": OTHER}
    ),
    "file changes after the plan": Row(
        RESTORE, {after_plan: lambda _: RESTORE.file.write_bytes(b"")}, GuardName.OUTDATED
    ),
    "leader change": Row(
        RESTORE,
        {before(ApiKey.PRODUCE): faults.move_leaders},
        DONE,
        {"copy": ORDERS},
        offsets=RESTORED_OFFSETS,
    ),
    "lost response": Row(
        RESTORE,
        {at_start: faults.lose_response(ApiKey.PRODUCE)},
        DONE,
        {"copy": ORDERS},
        offsets=RESTORED_OFFSETS,
    ),
    "unreachable leader": Row(
        RESTORE, {before(ApiKey.PRODUCE): faults.disconnect(1)}, INCOMPLETE, {"copy": ([], ORDERS[1])}
    ),
    "consumer joins after the plan": Row(RESTORE, {after_plan: faults.join_group}, ErrorCode.NON_EMPTY_GROUP),
    "consumer joins during the restore": Row(
        RESTORE, {before(ApiKey.PRODUCE): faults.join_group}, INCOMPLETE, {"copy": ORDERS}
    ),
}

CHANGES: Final = (ApiKey.DELETE_TOPICS, ApiKey.DELETE_RECORDS, ApiKey.OFFSET_COMMIT, ApiKey.PRODUCE)
ROWS: Final = [
    pytest.param(row, id=f"{type(row.change).__name__}-{name.replace(' ', '-')}")
    for rows in (DELETE_TOPIC, DELETE_TOPICS, DELETE_RECORDS, RESET_OFFSETS, RESTORE_TOPIC)
    for name, row in rows.items()
]


def as_lists(records: Records) -> dict[str, list[list[int]]]:
    return {name: list(map(list, logs)) for name, logs in records.items() if logs is not None}


@pytest.mark.slow
@pytest.mark.parametrize("row", ROWS)
def test_change_leaves_exactly_these_records(
    row: Row, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    if isinstance(row.change, RestoreTopic):  # Its file comes from a deletion on another cluster.
        run_virtual(Scenario({}).run(DELETE), monkeypatch)
        next(BACKUPS.iterdir()).rename(row.change.file)
    scenario = Scenario(row.faults)

    outcome, message = run_virtual(scenario.run(row.change), monkeypatch)

    topics = as_lists({**TOPICS, **row.topics})
    offsets = {key: offset for key, offset in {**COMMITTED, **row.offsets}.items() if key[0] in topics}
    assert scenario.records() == topics, message
    assert backed_up() == as_lists(row.backups), message
    assert scenario.cluster.groups == {GROUP: offsets}, message
    assert outcome == row.outcome, message
    assert not {(broker, api) for broker in scenario.cluster.fenced for api in CHANGES} & {
        *scenario.cluster.received
    }
    assert not scenario.pending, "a fault was never injected"
