"""The metadata log source: its faults, and the fallback to polling brokers."""

import asyncio
import time
from dataclasses import replace
from typing import Any, cast

import pytest

from ktui.adapters.cluster.events import SettingsChanged, TopicsReplaced
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.kraft import source as source_module
from ktui.adapters.kraft.controllers import ControllerDirectory
from ktui.adapters.kraft.image import MetadataImage
from ktui.adapters.kraft.leader_client import QuorumLeaderClient
from ktui.adapters.polling.log_coverage import LogState
from tests.adapters.kraft.followers import Running, running, until
from tests.adapters.kraft.quorum import ADDRESSES
from tests.adapters.kraft.record_builders import topic
from tests.adapters.kraft.reference_log import Record, batch_bytes, batch_of
from tests.adapters.kraft.sample_log import sample_log_batches
from tests.support.virtual_time import run_virtual


@pytest.mark.slow
async def test_brokers_need_not_be_polled_while_the_metadata_log_is_being_followed() -> None:
    async with running(sample_log_batches()) as made:
        assert made.health_hint.covers, "a head start"
        await until(lambda: made.health_hint.is_live)
        assert made.health_hint.covers
        assert made.fault() is None
        assert made.source.heard_at() is not None


@pytest.mark.slow
async def test_ktui_falls_back_to_polling_if_access_to_the_metadata_log_is_denied() -> None:
    quorum = sample_log_batches()
    quorum.top_level_error = 31
    async with running(quorum) as made:
        await until(lambda: made.health_hint.state is LogState.STALE)
        assert made.fault() == (
            "needs ClusterAction on Cluster (on the controllers' listener); polling the brokers instead"
        )
        assert not made.health_hint.covers
        quorum.top_level_error = 0
        made.source.refresh()
        await until(lambda: made.health_hint.is_live)
        assert made.fault() is None


@pytest.mark.slow
async def test_metadata_log_is_followed_once_the_controllers_become_reachable() -> None:
    quorum = sample_log_batches()
    quorum.down = {101, 102, 103}
    async with running(quorum) as made:
        await until(lambda: "connection refused" in (made.fault() or ""))
        quorum.down = set()
        await until(lambda: made.health_hint.is_live and made.fault() is None)


@pytest.mark.slow
@pytest.mark.parametrize(("delay_s", "falls_back"), [(0, False), (2, False), (6, True)])
def test_brokers_are_polled_only_until_a_late_controller_responds(
    monkeypatch: Any, delay_s: float, falls_back: bool
) -> None:
    async def find_late(directory: ControllerDirectory) -> Any:
        await asyncio.sleep(max(0, delay_s - time.monotonic()))
        return list(ADDRESSES)

    async def send_slowly(*args: Any, **kwargs: Any) -> Any:
        await asyncio.sleep(0.1)  # The simulated clock stands still in a loop that never waits.
        return await send(*args, **kwargs)

    async def observe() -> None:
        async with running(sample_log_batches()) as made:
            made.poll_state.target = replace(made.poll_state.target, bootstrap_servers=ADDRESSES[:1])
            await asyncio.sleep(5)
            assert made.health_hint.state is (LogState.STALE if falls_back else LogState.LIVE)
            await asyncio.sleep(5)
            assert (made.health_hint.state, made.fault()) == (LogState.LIVE, None)
            faults = [each for each in made.events.reasons("metadata log") if each]
            assert ["no controller has responded" in each for each in faults] == [True] * falls_back

    send = QuorumLeaderClient.send
    monkeypatch.setattr(ControllerDirectory, "find", find_late)
    monkeypatch.setattr(QuorumLeaderClient, "send", send_slowly)
    run_virtual(observe(), monkeypatch)


@pytest.mark.slow
async def test_missing_quorum_leader_is_reported_only_after_a_grace_period(monkeypatch: Any) -> None:
    quorum = sample_log_batches()
    async with running(quorum) as made:
        await until(lambda: made.health_hint.is_live)
        quorum.leader = None
        request_count = len(quorum.sent)
        await until(lambda: len(quorum.sent) > request_count + 6)
        assert made.fault() is None
        monkeypatch.setattr(source_module, "FALLBACK_AFTER_S", 0.0)
        await until(lambda: "has no leader" in (made.fault() or ""))
        seen = len(made.events)
        quorum.leader = 102
        quorum.epoch = 2
        await until(lambda: made.fault() is None)
        again = [e for e in made.events[seen:] if isinstance(e, TopicsReplaced) and e.is_complete]
        assert [list(event.topics) for event in again] == [[]], "what was held is told to be whole again"


@pytest.mark.slow
async def test_metadata_log_of_another_cluster_is_not_followed() -> None:
    quorum = sample_log_batches()
    quorum.top_level_error = 104
    async with running(quorum) as made:
        await until(lambda: "belong to another cluster" in (made.fault() or ""))
        assert made.health_hint.state is LogState.STALE
        assert not made.health_hint.covers, "the brokers are polled instead"
        assert not any(isinstance(event, TopicsReplaced) for event in made.events)

        quorum.top_level_error = 0
        made.source.refresh()
        await until(lambda: any(isinstance(event, TopicsReplaced) for event in made.events))


@pytest.mark.slow
async def test_topic_deleted_while_metadata_fetches_failed_is_removed_once_they_resume() -> None:
    quorum = sample_log_batches()
    async with running(quorum) as made:
        await until(lambda: made.health_hint.is_live)
        quorum.top_level_error = 104
        await until(lambda: made.health_hint.state is LogState.STALE)
        quorum.append(batch_of([Record(9, {"topic": b"o" * 16})], 3), 1)
        quorum.top_level_error = 0
        await until(lambda: made.health_hint.is_live)
        gone = [name for event in made.events if isinstance(event, TopicsReplaced) for name in event.removed]
        assert gone == ["orders"]


async def test_following_the_metadata_log_of_a_zookeeper_cluster_fails_with_an_explanation() -> None:
    async with running(sample_log_batches(), Mode.ZOOKEEPER) as made:
        await until(lambda: "stores its metadata in ZooKeeper" in (made.fault() or ""))


@pytest.mark.slow
async def test_metadata_log_reader_skips_unknown_record_types_but_stops_at_an_unreadable_partition_change() -> (
    None
):
    quorum = sample_log_batches()
    async with running(quorum) as made:
        await until(lambda: made.health_hint.is_live)
        quorum.append(batch_bytes([b"\x01\x63\x00\x00"], 3), 1)
        await until(lambda: made.events.reasons("records"))
        assert made.events.reasons("records")[-1] == "unsupported records: 1 of type 99 version 0"
        assert made.health_hint.is_live
        quorum.append(batch_bytes([b"\x01\x05\x09" + bytes(20)], 4), 1)
        await until(lambda: made.health_hint.state is LogState.STALE)
        assert "contains records that this version of ktui cannot read" in (made.fault() or "")


async def test_undecodable_metadata_log_is_retried_only_after_a_cluster_upgrade_or_manual_refresh(
    monkeypatch: Any,
) -> None:
    monkeypatch.setattr(source_module, "REFUSED_BACKOFF_S", 0.001)
    quorum = sample_log_batches()
    quorum.append(batch_bytes([b"\x01\x05\x09" + bytes(20)], 3), 1)
    async with running(quorum) as made:
        rests: list[float] = []
        rest = made.source._sleep

        async def counted(seconds: float) -> None:
            rests.append(seconds)
            await rest(seconds)

        monkeypatch.setattr(made.source, "_sleep", counted)
        await until(lambda: made.health_hint.state is LogState.STALE)
        request_count = len(quorum.sent)
        await until(lambda: len(rests) > 20)
        made.poll_state.metadata_version = "4.4-IV2"
        await until(lambda: len(rests) > 40)
        assert len(quorum.sent) == request_count, "to learn the version is not a change of it"
        made.poll_state.metadata_version = "4.5-IV0"
        await until(lambda: len(quorum.sent) > request_count)
        request_count = len(quorum.sent)
        made.source.refresh()
        await until(lambda: len(quorum.sent) > request_count)


@pytest.mark.slow
async def test_topics_without_config_overrides_use_the_static_broker_defaults() -> None:
    quorum = sample_log_batches()
    async with running(quorum) as made:
        await until(lambda: made.health_hint.is_live)
        made.health_hint.defaults = TopicSettings(min_isr=2)
        reported = {"orders": TopicSettings(min_isr=2)}
        await until(lambda: cast(SettingsChanged, made.events.last(SettingsChanged)).settings == reported)
        quorum.append(batch_of([topic("later", b"l" * 16)], 3), 1)
        await until(lambda: "later" in cast(SettingsChanged, made.events.last(SettingsChanged)).settings)


@pytest.mark.slow
async def test_broker_defaults_received_while_the_metadata_log_loads_are_applied_to_topics() -> None:
    quorum = sample_log_batches()
    made = Running(quorum)
    fresh = made.source._follower._create_image
    defaults = TopicSettings(min_isr=2, cleanup_policy="delete")

    def create_image_then_set_defaults() -> MetadataImage:
        image = fresh()
        made.health_hint.defaults = defaults
        return image

    made.source._follower._create_image = create_image_then_set_defaults  # type: ignore[method-assign]
    task = asyncio.create_task(made.source.run(made.events))
    await until(lambda: made.health_hint.is_live)
    task.cancel()
    events = [event for event in made.events if isinstance(event, SettingsChanged)]
    assert {settings.cleanup_policy for settings in events[-1].settings.values()} == {"delete"}
