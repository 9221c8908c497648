"""The send-back journal records each target, and still reads format 1."""

from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.dlq.journal import (
    BatchOutcome,
    Journal,
    JournalBatch,
    ProducedRecordLocation,
    check_batch_outcome,
    read_journal,
)
from tests.adapters.dlq.old_journals import FORMAT_1
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import NOW_MS

IDS = [(0, offset, NOW_MS + offset) for offset in range(6)]


def test_pruning_the_dlq_journal_preserves_the_target_topics_of_the_remaining_entries(tmp_path: Path) -> None:
    path = tmp_path / "journal"
    journal = Journal(path)
    for batch in (
        JournalBatch(tuple(IDS[:4]), None, ("a", "b", "b", "a")),
        JournalBatch((IDS[1],), None, ("a",)),
    ):
        journal.begin(batch)
        journal.end(is_stored=True)
    journal.begin(JournalBatch((IDS[5],), None, ("c",)))
    assert read_journal(path).by_target == {"a": {IDS[0], IDS[1], IDS[3]}, "b": {IDS[1], IDS[2]}}
    Journal(path).compact({0: 2})
    sent = read_journal(path)
    assert (sent.record_ids, sent.by_target) == (set(IDS[2:4]), {"a": {IDS[3]}, "b": {IDS[2]}})
    assert sent.last == JournalBatch((IDS[5],), None, ("c",))


def test_version_1_dlq_journal_can_be_read_and_rewritten_without_losing_entries(tmp_path: Path) -> None:
    path = tmp_path / "journal"
    path.write_bytes(FORMAT_1.read_bytes())
    for _ in range(2):
        sent = read_journal(path)
        assert (sent.record_ids, sent.by_target) == (set(IDS[:3]), {None: set(IDS[:3])})
        assert sent.last == JournalBatch(tuple(IDS[3:5]), ProducedRecordLocation("orders", 1, 1, 7))
        Journal(path).compact({})


@pytest.mark.parametrize("targets", ['[["a",2]]', '[["a",2],["b",-1]]', '"a"', '[["a","1"]]'])
def test_redrive_journal_is_rejected_if_its_list_of_target_topics_is_invalid(
    tmp_path: Path, targets: str
) -> None:
    path = tmp_path / "journal"
    path.write_text(f'{{"letters":[[0,0,0]],"written":null,"targets":{targets}}}\n')
    with pytest.raises(ConfigError, match="line 1"):
        read_journal(path)


async def test_outcome_of_a_redrive_batch_is_unknown_if_describing_the_target_topic_is_denied() -> None:
    cluster = SimulatedCluster()
    cluster.hidden.add("orders")
    assert (
        await check_batch_outcome(
            cluster.admin, JournalBatch((IDS[0],), ProducedRecordLocation("orders", 0, 0, 7))
        )
        is BatchOutcome.UNKNOWN
    )
