"""A restore whose target differs from what its plan predicted."""

import asyncio
import re
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operations import restore_steps
from ktui.adapters.changes.restores import target as restore_target
from ktui.adapters.changes.restores.request import RestoreTarget, RestoreTopic
from ktui.adapters.changes.restores.target import TopicState, find_conflicts, unusable_reason
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.producer import Producer, ProducerBatch
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import OffsetRange, TopicDescription
from ktui.adapters.common.errors import AuthorizationError, GuardError, NoResponseError
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.topics.backups.upload import Upload
from ktui.adapters.topics.backups.verification import verify_backup
from tests.support.backups import stored, write_backup


@pytest.mark.parametrize("was_planned", [False, True])
async def test_restore_outcome_does_not_repeat_a_retention_warning_from_the_plan(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, was_planned: bool
) -> None:
    path = write_backup(tmp_path / "file", [stored(0)], inherited_configs={"retention.bytes": "-1"})
    change = replace(RestoreTopic(path).with_backup(await verify_backup(path)), target=RestoreTarget(None))
    state = TopicState(Mock(), {"retention.bytes": "1000"}, [Mock(first=0, end=0)])
    monkeypatch.setattr(restore_steps, "require_topic", AsyncMock(return_value=state.topic))
    monkeypatch.setattr(restore_steps, "read_topic_state", AsyncMock(return_value=state))
    monkeypatch.setattr(restore_steps, "read_ranges", AsyncMock(return_value=state.ranges))
    monkeypatch.setattr(Upload, "run", AsyncMock())
    (finding,) = await find_conflicts(change, state.configs)
    change = replace(
        change, target=RestoreTarget(None, known_conflicts=frozenset([finding.remedy] * was_planned))
    )
    state.topic.doubt = None
    context = Mock(timeout_s=5, admin=Mock(topic=AsyncMock(return_value=state.topic)))
    evidence = await restore_steps.RestoreRun(context, Mock(), change).run()
    assert evidence.notes == (() if was_planned else (finding.text,))


TARGET = TopicDescription("orders", b"old", False, ())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bases", "topic", "after", "sent", "committed"),
    [
        pytest.param([0, 1, 2], TARGET, OffsetRange(0, 3), 3, 1, id="undisturbed"),
        pytest.param([5, 9, 10], TARGET, OffsetRange(0, 20), 3, 9, id="another-producer"),
        pytest.param([0, 1, 2], TARGET, OffsetRange(3, 3), 3, 1, id="retention"),
        pytest.param([0, None, 2], TARGET, OffsetRange(0, 3), 3, 1, id="retry-without-offset"),
        pytest.param([0, 1, 2], NoResponseError("timed out"), None, 3, 1, id="unknown"),
        pytest.param([0, 1, 2], replace(TARGET, doubt=Mock()), OffsetRange(0, 2), 3, 1, id="stale-leader"),
        pytest.param([0, 0, 1], replace(TARGET, id=None), OffsetRange(0, 9), 2, None, id="offsets-go-back"),
        pytest.param([0, 1, 2], replace(TARGET, id=b"new"), OffsetRange(0, 9), 3, None, id="refilled"),
        pytest.param([0, 1, 2], TARGET, OffsetRange(0, 2), 3, None, id="truncated"),
        pytest.param([0, 1, 2], None, None, 3, None, id="deleted"),
    ],
)
async def test_restore_succeeds_and_commits_offsets_only_if_the_target_has_lost_no_records(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    bases: list[int | None],
    topic: object,
    after: OffsetRange | None,
    sent: int,
    committed: int | None,
) -> None:
    records = [stored(offset, value="v" * 300_000) for offset in range(3)]  # Each fills a batch.
    path = write_backup(tmp_path / "file", records, groups={"billing": {"0": 1}})
    change = RestoreTopic(path, all_groups=True).with_backup(await verify_backup(path))
    offsets = iter(bases)

    def acknowledge(batches: list[ProducerBatch]) -> None:
        batches[0].base_offset = next(offsets)
        batches[0].is_acknowledged = True

    send = AsyncMock(side_effect=acknowledge)
    commit = AsyncMock(return_value=None)
    monkeypatch.setattr(Producer, "send", send)
    monkeypatch.setattr(restore_steps.RestoreRun, "_commit", commit)
    monkeypatch.setattr(restore_steps, "read_ranges", AsyncMock(return_value=[after]))
    context = Mock(timeout_s=5, admin=Mock(topic=AsyncMock(side_effect=[topic])))
    run = restore_steps.RestoreRun(context, Mock(), replace(change, target=RestoreTarget(None)))
    evidence = await run._fill(TopicState(TARGET, {}, [OffsetRange(0, 0)]))
    assert (evidence.is_complete, send.call_count) == (committed is not None, sent)
    expected = [] if committed is None else [("billing", {("orders", 0): committed})]
    assert [call.args for call in commit.call_args_list] == expected


@pytest.mark.parametrize(
    ("end", "partitions", "is_usable"), [(5, 2, True), (6, 2, False), (5, 1, False), (5, 3, False)]
)
def test_existing_target_must_be_empty_with_the_same_partition_count(end, partitions, is_usable) -> None:
    state = TopicState(TARGET, {}, [OffsetRange(0, 0), OffsetRange(5, end)])
    assert (unusable_reason(state, partitions) is None) is is_usable


async def new_run(directory: Path, target: RestoreTarget) -> restore_steps.RestoreRun:
    path = write_backup(directory / "file", [stored(0)])
    change = RestoreTopic(path).with_backup(await verify_backup(path))
    return restore_steps.RestoreRun(
        Mock(patience=WaitPolicy(0, 0.001)), Mock(), replace(change, target=target)
    )


@pytest.mark.parametrize("fault", [{"is_confirmed": False}, {"is_complete": False}, {"topic": None}, {}])
async def test_restore_stops_if_the_new_topic_is_not_ready_or_cannot_be_read(
    fault, tmp_path, monkeypatch
) -> None:
    created = replace(ChangeEvidence(None, True, topic=TARGET), **fault)
    monkeypatch.setattr(restore_steps.CreateTopicOperation, "apply", AsyncMock(return_value=created))
    monkeypatch.setattr(
        restore_steps, "read_topic_state", AsyncMock(side_effect=NoResponseError("timed out"))
    )
    evidence = await (await new_run(tmp_path, RestoreTarget(Mock()))).run()
    assert not evidence.is_complete
    assert evidence.notes == (("No records were restored.",) if fault else ())


@pytest.mark.parametrize(
    ("result", "has_failed"),
    [
        (ChangeEvidence(None, True), False),
        (ChangeEvidence(None, False), True),
        (NoResponseError("timed out"), True),
    ],
)
async def test_failed_switch_to_append_time_is_reported(result, has_failed, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(restore_steps.AlterConfigOperation, "apply", AsyncMock(side_effect=[result]))
    run = await new_run(tmp_path, RestoreTarget(None))
    assert bool(await run._restore_append_time()) is has_failed


EMPTY = TopicState(TARGET, {"retention.ms": "-1"}, [OffsetRange(0, 0)])
TIMEOUT = NoResponseError("timed out")
CONFIRMED = ChangeEvidence(None, True)
EXISTING = RestoreTarget(None)
NEW = RestoreTarget(Mock())


@pytest.fixture
def context() -> Mock:
    admin = Mock(topic=AsyncMock(return_value=TARGET))
    return Mock(timeout_s=5, admin=admin, patience=WaitPolicy(5, 0.001))


@pytest.fixture
def upload(monkeypatch) -> Mock:
    """Replace the upload with one that writes one record."""
    upload = Mock(
        run=AsyncMock(),
        written=1,
        unknown=0,
        translate=lambda _, old: old,
        rewind_error=lambda _: None,
    )
    monkeypatch.setattr(restore_steps, "Upload", Mock(return_value=upload))
    monkeypatch.setattr(restore_steps, "read_ranges", AsyncMock(return_value=[OffsetRange(0, 1)]))
    return upload


@pytest.fixture
def restore_to(context, tmp_path):
    async def prepare(target: RestoreTarget, **header) -> restore_steps.RestoreRun:
        path = write_backup(tmp_path / "file", [stored(0)], **header)
        change = RestoreTopic(path, all_groups="groups" in header, target=target, state_directory=tmp_path)
        return restore_steps.RestoreRun(context, Mock(), change.with_backup(await verify_backup(path)))

    return prepare


@pytest.mark.parametrize(
    ("target", "first_read", "error", "reason"),
    [
        (NEW, TIMEOUT, None, None),
        (NEW, AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "denied"), AuthorizationError, "denied"),
        (NEW, EMPTY._replace(ranges=[OffsetRange(0, 5)]), None, None),
        (EXISTING, EMPTY._replace(ranges=[OffsetRange(0, 5)]), GuardError, "not empty"),
        (NEW, EMPTY._replace(configs={**EMPTY.configs, "max.message.bytes": "1"}), GuardError, "config set"),
    ],
)
async def test_target_is_checked_just_before_writing(
    restore_to, monkeypatch, target, first_read, error, reason
) -> None:
    monkeypatch.setattr(restore_steps, "read_topic_state", AsyncMock(side_effect=[first_read, EMPTY]))
    run = await restore_to(target)
    with pytest.raises(error, match=reason) if error else nullcontext():
        assert await run._checked_state(TARGET) == EMPTY


@pytest.mark.parametrize(
    ("target", "written", "is_unknown"), [(NEW, 0, False), (EXISTING, 1, False), (EXISTING, 0, True)]
)
async def test_failed_upload_is_an_outcome_if_the_cluster_may_have_changed(
    restore_to, upload, target, written, is_unknown
) -> None:
    upload.run.side_effect = TIMEOUT
    upload.written = written
    upload.unknown = int(is_unknown)
    evidence = await (await restore_to(target))._fill(EMPTY)
    assert evidence.is_unknown is is_unknown
    assert is_unknown or not evidence.is_complete
    assert "Add --config" not in evidence.messages[-1]


@pytest.mark.slow
async def test_interrupted_restore_counts_the_records_in_flight(context, tmp_path, monkeypatch) -> None:
    records = [stored(offset, value="v" * 300_000) for offset in range(4)]  # Each fills a batch.
    path = write_backup(tmp_path / "file", records)
    change = RestoreTopic(path, target=EXISTING).with_backup(await verify_backup(path))

    def answer_only_once(batches: list[ProducerBatch]) -> None:
        if send.call_count > 1:
            batches[0].is_in_flight = True
            raise asyncio.CancelledError
        batches[0].is_acknowledged = True

    monkeypatch.setattr(Producer, "send", send := AsyncMock(side_effect=answer_only_once))
    with pytest.raises(asyncio.CancelledError):
        await restore_steps.RestoreRun(context, Mock(), change)._fill(EMPTY)
    context.report_waiting.assert_called_with(
        "The restore stopped with 1 of 4 records acknowledged, 1 more that may be stored, and 2 not stored."
    )


async def test_failed_upload_is_an_error_if_nothing_changed(restore_to, upload) -> None:
    upload.run.side_effect = TIMEOUT
    upload.written = 0
    with pytest.raises(NoResponseError):
        await (await restore_to(EXISTING))._fill(EMPTY)


async def test_oversized_record_names_the_config_to_raise(restore_to, upload) -> None:
    upload.run.side_effect = kafka_error(ErrorCode.MESSAGE_TOO_LARGE, "too large")
    assert "--config max.message.bytes=" in (await (await restore_to(NEW))._fill(EMPTY)).notes[0]


@pytest.mark.parametrize(
    ("before", "after", "is_complete"),
    [(b"aa", b"bb", False), (b"aa", bytes([97, 97]), True), (None, b"aa", True), (b"aa", None, True)],
)
async def test_only_two_different_ids_prove_a_recreated_topic(
    restore_to, context, upload, before, after, is_complete
) -> None:
    context.admin.topic.return_value = replace(TARGET, id=after)
    evidence = await (await restore_to(NEW))._fill(EMPTY._replace(topic=replace(TARGET, id=before)))
    assert evidence.is_complete is is_complete


@pytest.mark.parametrize("is_exact", [False, True])
@pytest.mark.parametrize(
    ("first", "end", "counts"),
    [
        (3, 10, []),
        (2, 9, []),
        (3, 11, ["up to 1"]),
        (4, 10, ["oldest 1"]),
        (12, 28, ["up to 18", "oldest 9"]),
    ],
)
async def test_outcome_counts_foreign_and_deleted_records(restore_to, first, end, counts, is_exact) -> None:
    run = await restore_to(EXISTING)
    before = EMPTY._replace(ranges=[OffsetRange(3, 3)])
    text = " ".join(run._offset_notes(before, [OffsetRange(first, end)], Mock(written=7, is_exact=is_exact)))
    assert re.findall(r"((?:up to|oldest) \S+) record", text) == counts
    assert ("read some again" in text) is (end > 10 and not is_exact)


@pytest.mark.parametrize(
    ("target", "notes", "is_complete"),
    [(NEW, 0, True), (EXISTING, 1, True), (replace(NEW, uses_append_time=True), 2, False)],
)
async def test_outcome_says_if_the_topic_lacks_append_time(
    restore_to, upload, monkeypatch, target, notes, is_complete
) -> None:
    monkeypatch.setattr(restore_steps, "loses_append_time", lambda *_: True)
    monkeypatch.setattr(restore_steps.AlterConfigOperation, "apply", AsyncMock(side_effect=TIMEOUT))
    evidence = await (await restore_to(target))._fill(EMPTY)
    assert (len(evidence.notes), evidence.is_complete, "group" in evidence.done) == (
        notes,
        is_complete,
        False,
    )


@pytest.mark.parametrize(
    "result",
    [
        TIMEOUT,
        ChangeEvidence("Lost.", False),
        replace(CONFIRMED, done="In part.", is_complete=False),
        CONFIRMED,
    ],
    ids=["refused", "lost", "partial", "not read back"],
)
async def test_offsets_of_a_failed_group_are_saved_privately(
    restore_to, context, upload, monkeypatch, tmp_path, result
) -> None:
    run = await restore_to(NEW, groups={name: {"0": 1} for name in "abcd"})
    run._context = restore_steps.ApplyContext(context.admin, WaitPolicy(0.01, 0.005), 5, Mock())
    operation = restore_steps.ResetOffsetsOperation
    monkeypatch.setattr(operation, "apply", commit := AsyncMock(side_effect=[result, *[CONFIRMED] * 3]))
    monkeypatch.setattr(
        operation,
        "has_taken_effect",
        AsyncMock(side_effect=lambda _, change: change.group != "a" or result is not CONFIRMED),
    )
    monkeypatch.setattr(restore_steps, "Producer", producer := Mock())
    evidence = await run._fill(EMPTY)
    (saved,) = tmp_path.glob("restored-offsets-*")
    assert (evidence.is_complete, "of 3 groups" in evidence.done) == (False, True)
    assert (saved.name in evidence.notes[0], saved.stat().st_mode & 0o777) == (True, 0o600)
    # Both the records and the offsets must outlast a failover.
    assert producer.call_args.kwargs["retry_s"] == commit.call_args.args[0].timeout_s == 30


async def test_offsets_that_cannot_be_saved_are_shown(restore_to, monkeypatch) -> None:
    monkeypatch.setattr(restore_steps, "write_private", Mock(side_effect=OSError(28, "Disk full")))
    assert "orders,0,7" in (await restore_to(NEW))._save_offsets("billing", {("orders", 0): 7})


async def test_retention_is_judged_at_the_current_time(monkeypatch) -> None:
    monkeypatch.setattr(restore_target, "time", Mock(time_ns=lambda: 1_798_000_000_123_456_789))
    monkeypatch.setattr(restore_target, "check_target", check := Mock())
    await find_conflicts(RestoreTopic(Path(), backup=Mock()), {})
    assert check.call_args.args[2] == 1_798_000_000_123


def test_large_emptied_topic_is_usable() -> None:
    ranges = [OffsetRange(1_000 + index, 1_000 + index) for index in range(300)]
    assert unusable_reason(TopicState(TARGET, {}, ranges), 300) is None
