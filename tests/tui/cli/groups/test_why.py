"""What `ktui group why` prints, from made-up facts."""

import json
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.groups.why.facts import GroupFacts
from ktui.tui.cli.groups import why
from tests.adapters.groups.why.fact_builders import NOW, group, part, unread

STUCK = group(
    part(1, end=50, committed=7, unread=unread(7, 60, b"\xff"), seen_from=NOW - 60),
    unknown={"the past": FailureReason("needs Read on topic __consumer_offsets")},
)


@pytest.fixture
def facts(monkeypatch: pytest.MonkeyPatch) -> Callable[[GroupFacts], None]:
    """Return a function that makes the inspection report the given facts."""

    class Cluster:
        pool = None

        async def snapshot(self, needs: object = None) -> ClusterSnapshot:
            return ClusterSnapshot(is_loaded=True)

        newest = snapshot

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig) -> AsyncIterator[Cluster]:
        yield Cluster()

    def put(seen: GroupFacts) -> None:
        class Inspection:
            def __init__(self, *_: object, timeout_s: float) -> None: ...

            async def until_settled(self, longest_s: float, *, waits: Callable[[], None]) -> GroupFacts:
                waits()
                return seen

        monkeypatch.setattr(why, "StandbyAwareInspection", Inspection)

    monkeypatch.setattr(why, "open_cluster", open_cluster)
    return put


async def test_group_why_json_names_the_blocking_record_and_the_data_that_could_not_be_read(
    capsys: pytest.CaptureFixture[str], facts: Callable[[GroupFacts], None]
) -> None:
    facts(STUCK)
    assert await why.diagnose_group(ConnectionConfig(), "billing", most_s=None, as_json=True) == 0
    captured = capsys.readouterr()
    assert captured.err == "ktui: note: watching the group for up to 55s\n"
    document = json.loads(captured.out)
    (cause,) = document["causes"]
    assert "43 records are waiting" in cause.pop("evidence")
    assert cause == {
        "cause": "stuck-record", "topic": "orders", "partition": 1, "offset": 7, "key": {"base64": "/w=="},
        "producer_id": None, "transaction_status": None, "since": "1970-01-12T13:45:40.000Z",
    }  # fmt: skip
    assert (document["group"], document["since"]) == ("billing", cause["since"])
    assert document["unknown"] == ["the past: needs Read on topic __consumer_offsets"]


async def test_group_why_text_names_the_blocking_record_and_the_data_that_could_not_be_read(
    capsys: pytest.CaptureFixture[str], facts: Callable[[GroupFacts], None]
) -> None:
    facts(STUCK)
    await why.diagnose_group(ConnectionConfig(), "billing", most_s=None, as_json=False)
    lines = capsys.readouterr().out.splitlines()
    assert lines[:2] == ["billing  since 1970-01-12T13:45:40.000Z", "  stuck on one record: orders-1 @ 7"]
    assert lines[-1] == "  unknown: the past: needs Read on topic __consumer_offsets"


async def test_group_why_exits_1_with_unknown_lag_if_acls_may_hide_offsets(
    capsys: pytest.CaptureFixture[str], facts: Callable[[GroupFacts], None]
) -> None:
    facts(group(is_partial=True, unknown={"offsets": FailureReason("needs Describe on Topic")}))
    assert await why.diagnose_group(ConnectionConfig(), "billing", most_s=None, as_json=True) == 1
    assert json.loads(capsys.readouterr().out)["unknown"] == ["offsets: needs Describe on Topic"]
    assert await why.diagnose_group(ConnectionConfig(), "billing", most_s=None, as_json=False) == 1
    assert capsys.readouterr().out.splitlines() == [
        "billing",
        "  The lag is unknown: you are not authorized to describe all of the group's topics.",
        "  unknown: offsets: needs Describe on Topic",
    ]


async def test_group_why_lists_no_causes_if_the_group_is_not_lagging(
    capsys: pytest.CaptureFixture[str], facts: Callable[[GroupFacts], None]
) -> None:
    facts(group(part(end=5, committed=5)))
    await why.diagnose_group(ConnectionConfig(), "billing", most_s=None, as_json=True)
    assert json.loads(capsys.readouterr().out) == {
        "group": "billing",
        "since": None,
        "standby_of": None,
        "causes": [],
        "unknown": [],
    }
    await why.diagnose_group(ConnectionConfig(), "billing", most_s=None, as_json=False)
    assert capsys.readouterr().out == "billing\n  The group is not lagging.\n"
