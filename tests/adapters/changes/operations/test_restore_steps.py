"""A restore whose target differs from what its plan predicted."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.backups.upload import Upload
from ktui.adapters.backups.verification import verify_backup
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operations import restore_steps
from ktui.adapters.changes.restores.request import RestoreTarget, RestoreTopic
from ktui.adapters.changes.restores.target import TopicState, find_conflicts, unusable_reason
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.producer import Producer, ProducerBatch
from ktui.adapters.client.types import OffsetRange, TopicDescription
from ktui.adapters.common.errors import NoResponseError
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
        change, target=RestoreTarget(None, _known_conflicts=frozenset([finding.remedy] * was_planned))
    )
    state.topic._doubt = None
    context = Mock(timeout_s=5, admin=Mock(topic=AsyncMock(return_value=state.topic)))
    evidence = await restore_steps.RestoreRun(context, Mock(), change).run()
    assert evidence.notes == (() if was_planned else (finding.text,))


TARGET = TopicDescription("orders", b"old", False, ())


@pytest.mark.parametrize(
    ("bases", "topic", "after", "sent", "committed"),
    [
        pytest.param([0, 1, 2], TARGET, OffsetRange(0, 3), 3, 1, id="undisturbed"),
        pytest.param([5, 9, 10], TARGET, OffsetRange(0, 20), 3, 9, id="another-producer"),
        pytest.param([0, 1, 2], TARGET, OffsetRange(3, 3), 3, 1, id="retention"),
        pytest.param([0, None, 2], TARGET, OffsetRange(0, 3), 3, 1, id="retry-without-offset"),
        pytest.param([0, 1, 2], NoResponseError("timed out"), None, 3, 1, id="unknown"),
        pytest.param([0, 1, 2], replace(TARGET, _doubt=Mock()), OffsetRange(0, 2), 3, 1, id="stale-leader"),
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
        batches[0].is_acknowledged, batches[0].base_offset = True, next(offsets)

    send, commit = AsyncMock(side_effect=acknowledge), AsyncMock(return_value=None)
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
