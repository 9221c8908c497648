"""Which open transactions count as blocking compaction."""

from typing import Any, cast

import pytest

from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.topics.review import blocking
from ktui.adapters.topics.review.model import HOUR_MS
from ktui.adapters.topics.review.reviewer import judge_topics
from ktui.adapters.transactions.model import PartitionTransaction
from ktui.adapters.transactions.stable_offsets import HeldRange, OffsetScan
from ktui.adapters.transactions.verdict import TransactionStatus, TransactionVerdict
from ktui.tui.text.topic_review import explain
from tests.adapters.topics.review.simulated import Log, Simulated, review_of
from tests.tui.builders import GIB, NOW


@pytest.mark.parametrize(
    ("status", "open_s", "record_age_ms", "size", "stable_offsets", "command"),
    [
        pytest.param("hanging", None, 0, 1_000, [2, 2], "abort", id="hanging"),
        pytest.param("live", 3_600, 0, 1_000, [2, 2, 2], "list", id="old"),
        pytest.param("live", 60, 0, 5 * GIB, [2, 2, 2], "list", id="large"),
        pytest.param("unknown", None, HOUR_MS, 1_000, [2, 2, 2], "list", id="old by its records"),
        pytest.param("live", 60, HOUR_MS, 1_000, [2, 2], None, id="young, with old event times"),
        pytest.param("unknown", None, 0, 1_000, [2, 2], None, id="young by its records"),
        pytest.param("unknown", None, HOUR_MS, 1_000, [2, 2, 5], None, id="ends during the wait"),
        pytest.param("live", 3_600, 0, 1_000, [2, 5], None, id="advances"),
    ],
)
async def test_open_transaction_is_reported_as_blocking_compaction_only_if_hanging_or_old_or_large(
    monkeypatch: pytest.MonkeyPatch,
    status: str,
    open_s: int | None,
    record_age_ms: int,
    size: int,
    stable_offsets: list[int],
    command: str | None,
) -> None:
    scans = (OffsetScan({("orders", 0): HeldRange(stable, 10)}) for stable in stable_offsets)
    listed = None if open_s is None else Transaction("payer", 8, 0, "Ongoing", 7_200, NOW - open_s)
    verdict = TransactionVerdict(TransactionStatus(status))

    async def read_offsets(*_: object, **__: object) -> OffsetScan:
        return next(scans)

    async def examine(*_: object) -> list[PartitionTransaction]:
        return [PartitionTransaction("orders", 0, verdict, 2, 8, 8, listed)]

    monkeypatch.setattr(blocking, "scan_offsets", read_offsets)
    monkeypatch.setattr(blocking, "read_offsets", read_offsets)
    monkeypatch.setattr(blocking, "examine", examine)
    monkeypatch.setattr(blocking, "STANDSTILL_S", 0.0)
    topic = Simulated([Log([record_age_ms] * 10, sizes=size)], {"cleanup.policy": "compact"})
    facts, cluster, offsets = await topic.read()
    search = blocking.BlockingTransactions(cast("Any", topic), offsets, {"orders": facts})
    await search.scan(cast("Any", None), 1.0)
    await search.find(cluster, [1])
    findings = run_steps_sync(judge_topics([facts], cluster))
    found = [(finding.kind, finding.offset, explain(finding, review_of()).command[1]) for finding in findings]
    assert found == ([] if command is None else [("compaction-blocked", 2, command)])
