from collections.abc import Callable, Mapping
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, cast

import pytest

from ktui.adapters.client.requests.topic_settings import TopicSettingsResponse
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.events.past import from_epochs
from ktui.adapters.events.past.model import EventHistory, SourceUnavailableError
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic

CHANGED_AT_MS = 2_000_000


async def hint(
    monkeypatch: pytest.MonkeyPatch,
    timestamp: Callable[[int], int],
    *,
    changes: bool = True,
    is_tiered: bool = False,
    version: str = "3.6-IV0",
    has_brokers_first: bool = True,
) -> EventHistory:
    """Read the hour up to 3,600 s. Only partition 1, which broker 2 prefers, can have changed its epoch."""

    async def lookup(
        _: object, times: Mapping[tuple[str, int], int]
    ) -> dict[tuple[str, int], tuple[int, int]]:
        found = {key: timestamp(at) for key, at in times.items()}
        return {
            key: (at, 4 if changes and key[1] == 1 and at < CHANGED_AT_MS else 6) for key, at in found.items()
        }

    async def settings(*_: object) -> TopicSettingsResponse:
        return TopicSettingsResponse({"orders": TopicSettings(is_tiered=is_tiered)}, {})

    monkeypatch.setattr(from_epochs, "fetch_topic_settings", settings)
    monkeypatch.setattr(from_epochs, "leader_epochs_at", lookup)
    cluster = ScriptedCluster()
    rows = (replace(partition(index, index + 1), replicas=(index + 1,), leader_epoch=6) for index in range(2))
    cluster.load(topic("orders", *rows))
    pool = SimpleNamespace(link=lambda *_, **__: None)
    snapshot = replace(cluster.reducer.snapshot, metadata_version=version)
    first = snapshot if has_brokers_first else replace(snapshot, brokers=())
    return await from_epochs.read_epochs(cast(Any, pool), first, snapshot, 0, 3_600)


async def test_hint_is_a_close_lower_bound_for_the_right_broker(monkeypatch: pytest.MonkeyPatch) -> None:
    past = await hint(monkeypatch, lambda at: at)
    (group,) = past.groups
    assert group.entry(0).broker == 2
    assert 0 < CHANGED_AT_MS / 1000 - group.started_at < 60
    assert past.notes == ("no hint for broker 3: no record of that time was sampled",)


async def test_change_is_found_if_the_topics_arrived_before_the_brokers(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    past = await hint(monkeypatch, lambda at: at, has_brokers_first=False)
    assert [group.entry(0).broker for group in past.groups] == [2]


async def test_unchanged_epochs_vouch_only_from_the_first_record(monkeypatch: pytest.MonkeyPatch) -> None:
    past = await hint(monkeypatch, lambda at: max(at, 3_000_000), changes=False)
    assert (past.groups, past.begins_at, past.sampled) == ((), 3_000, 2)


async def test_timestamps_in_the_future_give_no_hint(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(SourceUnavailableError):
        await hint(monkeypatch, lambda at: 9_000_000)


async def test_no_broker_is_named_where_every_isr_shrink_changes_the_epoch(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with pytest.raises(SourceUnavailableError, match="ISR shrink"):
        await hint(monkeypatch, lambda at: at, version="3.5-IV2")


async def test_tiered_topic_gets_no_lookup_although_the_snapshot_lacks_its_configs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with pytest.raises(SourceUnavailableError):
        await hint(monkeypatch, lambda at: pytest.fail("a lookup was sent"), is_tiered=True)
