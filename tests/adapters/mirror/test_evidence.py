"""What a check reports if MirrorMaker's task states cannot be read."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.mirror import evidence
from ktui.adapters.topics.diff.unchecked import Unchecked
from tests.tui.builders import kraft, topic


@pytest.mark.parametrize(("kind", "failed_checks"), [(FailureKind.DENIED, 0), (FailureKind.OTHER, 1)])
async def test_unreadable_task_states_are_unknown_and_fail_the_check_unless_denied(
    kind, failed_checks, monkeypatch
):
    async def read_failures(*_: object) -> None:
        error = AdapterError("unreadable")
        error.kind = kind
        raise error

    monkeypatch.setattr(evidence, "read_failures", read_failures)
    side = SimpleNamespace(name="b", client=None, topics=kraft([topic("mm2-status.a.internal")]).topics)
    unchecked = Unchecked()
    found = await evidence.EvidenceReader().read(side, unchecked, is_target=True)
    assert found.incoming["a"].are_tasks_unreadable
    assert len(unchecked.lines()) == failed_checks


@pytest.mark.parametrize(
    ("stored_at", "statuses", "expected"),
    [
        ({"mm2-offsets.a.internal": 1}, [], None),
        ({"mm2-offsets.a.internal": 1, "connect-offsets": 2}, ["mm2-status.a.internal"], None),
        (
            {"mm2-offsets.a.internal": 1, "connect-offsets": 2},
            ["mm2-status.a.internal", "connect-status"],
            ["connect-status"],
        ),
        (
            {"mm2-offsets.a.internal": 2, "connect-offsets": 1},
            ["mm2-status.a.internal", "connect-status"],
            ["mm2-status.a.internal"],
        ),
    ],
)
async def test_task_states_come_only_from_where_the_flow_runs_now(stored_at, statuses, expected, monkeypatch):
    async def catch_up(_follower, _client, read):
        position = SimpleNamespace(cluster="a", connector="c", topic="t", partition=0, offset=0)
        return SimpleNamespace(decoded=lambda _: [(position, stored_at[read.name])])

    async def read_failures(_follower, _client, read):
        return (SimpleNamespace(connector="c", found_in=read.name),)

    monkeypatch.setattr(evidence.LogFollower, "catch_up", catch_up)
    monkeypatch.setattr(evidence, "read_failures", read_failures)
    monkeypatch.setattr(evidence, "_has_keys", AsyncMock(return_value=True))
    side = SimpleNamespace(name="b", client=None, topics=kraft(map(topic, [*stored_at, *statuses])).topics)
    flow = (await evidence.EvidenceReader().read(side, Unchecked(), is_target=True)).incoming["a"]
    assert (None if flow.are_tasks_unreadable else [one.found_in for one in flow.failures]) == expected
