"""The log follower on an in-memory quorum: each transition of the log, and its events."""

from typing import Any

import pytest

from ktui.adapters.cluster.events import ClusterEvent, ControllerChanged, Gap, TopicsReplaced
from ktui.adapters.common.errors import AdapterError, AuthorizationError, ConnectError, RequestError
from ktui.adapters.kraft.controllers import parse_voters
from tests.adapters.kraft.followers import Following
from tests.adapters.kraft.quorum import Quorum
from tests.adapters.kraft.record_builders import change, partition, topic
from tests.adapters.kraft.reference_log import Record, batch_bytes, batch_of
from tests.adapters.kraft.sample_log import sample_log_batches

EMPTY = batch_bytes([b""], keys=[b"\0\0\0\x03"])
END = batch_bytes([b""], keys=[b"\0\0\0\x04"])


def events_of_type(events: list[ClusterEvent], kind: type[Any]) -> list[Any]:
    return [event for event in events if isinstance(event, kind)]


@pytest.mark.slow
async def test_loading_a_short_metadata_log_publishes_all_topics_and_the_controller() -> None:
    following = Following(sample_log_batches())
    await following.load()
    (event,) = events_of_type(following.events, TopicsReplaced)
    assert event.is_complete
    assert [state.name for state in event.topics] == ["orders"]
    (controller,) = events_of_type(following.events, ControllerChanged)
    assert (controller.controller.id, controller.controller.epoch) == (101, 1)
    assert controller.controller.endpoint == "quorum:1"


@pytest.mark.slow
async def test_metadata_log_is_fetched_with_replica_id_minus_one_in_every_fetch_version() -> None:
    for version in range(13, 19):
        quorum = sample_log_batches()
        quorum.fetch_version = version
        following = Following(quorum)
        await following.load()
        for sent in quorum.sent:
            request = sent.read()
            replica = getattr(request, "replica_id", None)
            if replica is None:
                replica = request.replica_state.replica_id
            assert replica == -1, version


async def test_new_topic_is_published_only_after_its_metadata_record_is_committed() -> None:
    following = Following(sample_log_batches())
    await following.load()
    following.quorum.append(batch_of([topic("later", b"l" * 16)], 3), 1, is_committed=False)
    assert events_of_type(await following.follow(), TopicsReplaced) == []
    assert following.names() == ["orders"]
    following.quorum.high_watermark = 4
    assert [s.name for s in events_of_type(await following.follow(), TopicsReplaced)[0].topics] == ["later"]


async def test_uncommitted_metadata_records_are_discarded_if_the_new_quorum_leader_lacks_them() -> None:
    following = Following(sample_log_batches())
    await following.load()
    quorum = following.quorum
    quorum.append(batch_of([topic("lost", b"l" * 16)], 3), 1, is_committed=False)
    await following.follow()
    quorum.log.pop()
    quorum.end = 3
    quorum.leader = 102
    quorum.epoch = 2
    quorum.diverging = (3, 1)
    await following.follow()
    quorum.append(batch_of([topic("kept", b"k" * 16)], 3, epoch=2), 1)
    events = await following.follow()
    assert [s.name for s in events_of_type(events, TopicsReplaced)[0].topics] == ["kept"]
    assert following.names() == ["kept", "orders"]
    assert events_of_type(following.events, Gap) == []


async def test_new_quorum_leader_is_found_after_the_old_leader_goes_down() -> None:
    following = Following(sample_log_batches())
    await following.load()
    following.quorum.leader = 103
    following.quorum.epoch = 5
    following.quorum.down.add(101)
    (event,) = events_of_type(await following.follow(), ControllerChanged)
    assert (event.controller.id, event.controller.epoch, event.controller.endpoint) == (103, 5, "quorum:3")
    assert events_of_type(await following.follow(), ControllerChanged) == []


@pytest.mark.parametrize("is_missed", [True, False])
async def test_leader_of_a_recreated_quorum_is_accepted_despite_its_lower_epoch(is_missed: bool) -> None:
    following = Following(sample_log_batches())
    following.poll_state.cluster_id = "old"
    following.quorum.epoch = 9
    await following.load()
    if is_missed:
        following.quorum.down = {101, 102, 103}
        with pytest.raises(ConnectError):
            await following.follow()
        following.quorum.down = set()
    else:
        following.poll_state.cluster_id = "new"
    following.quorum.leader = 102
    following.quorum.epoch = 1
    (event,) = events_of_type(await following.follow(), ControllerChanged)
    assert (event.controller.id, event.controller.epoch) == (102, 1)


async def test_metadata_log_follower_skips_an_address_taken_over_by_another_cluster() -> None:
    following = Following(sample_log_batches())
    await following.load()
    following.quorum.leader = 102
    following.quorum.epoch = 2
    following.quorum.strangers.add(101)
    (event,) = events_of_type(await following.follow(), ControllerChanged)
    assert event.controller.endpoint == "quorum:2"


@pytest.mark.slow
async def test_metadata_snapshot_is_loaded_whatever_the_fetch_chunk_size() -> None:
    records = [topic(), *(partition(index) for index in range(50))]
    for size in (7, 61, 1000, 100_000):
        quorum = Quorum(slice_bytes=size)
        quorum.snapshot = (100, 1, EMPTY + batch_of(records) + END)
        quorum.end = quorum.high_watermark = 100
        quorum.append(batch_of([topic("later", b"l" * 16)], 100), 1)
        following = Following(quorum)
        await following.load()
        assert following.names() == ["later", "orders"]
        assert following.follower.offset == 101


@pytest.mark.parametrize("cut", [1, 40, 200])
async def test_incomplete_metadata_snapshot_is_rejected(cut: int) -> None:
    quorum = Quorum()
    whole = EMPTY + batch_of([topic(), *(partition(index) for index in range(5))]) + END
    quorum.snapshot = (100, 1, whole[:-cut])
    with pytest.raises(AdapterError, match="FetchSnapshot"):
        await Following(quorum).load()


async def test_metadata_log_reader_loads_a_snapshot_after_falling_behind_the_log_start() -> None:
    following = Following(sample_log_batches())
    await following.load()
    quorum = following.quorum
    records = [topic(), partition(0, isr=[1]), partition(1), topic("new", b"n" * 16)]
    quorum.snapshot = (900, 1, EMPTY + batch_of(records) + END)
    quorum.log = []
    quorum.end = 900
    quorum.high_watermark = 900
    events = await following.follow()
    (gap,) = events_of_type(events, Gap)
    assert "from offset 3 to 900 are unknown" in gap.reason
    (event,) = events_of_type(events, TopicsReplaced)
    assert sorted(state.name for state in event.topics) == ["new", "orders"]
    assert events.index(gap) < events.index(event)
    quorum.append(batch_of([change(0, isr=[1, 2])], 900), 1)
    assert events_of_type(await following.follow(), Gap) == []


async def test_metadata_log_is_reloaded_if_it_diverges_from_the_records_already_applied() -> None:
    following = Following(sample_log_batches())
    await following.load()
    quorum = following.quorum
    quorum.log = []
    quorum.end = 0
    quorum.high_watermark = 0
    quorum.append(batch_of([topic("other", b"z" * 16)], 0), 1)
    quorum.diverging = (1, 1)
    events = await following.follow()
    assert events_of_type(events, Gap)
    assert events_of_type(events, TopicsReplaced)[0].removed == ["orders"]


@pytest.mark.parametrize(("code", "error"), [(31, AuthorizationError), (104, RequestError)])
async def test_metadata_log_follower_raises_top_level_fetch_errors(
    code: int, error: type[AdapterError]
) -> None:
    quorum = sample_log_batches()
    quorum.top_level_error = code
    with pytest.raises(error):
        await Following(quorum).load()


async def test_an_unreachable_quorum_error_names_all_addresses() -> None:
    quorum = sample_log_batches()
    quorum.down = {101, 102, 103}
    with pytest.raises(ConnectError, match=r"quorum:1.*quorum:2.*quorum:3"):
        await Following(quorum).load()


async def test_loading_the_metadata_log_fails_if_the_quorum_has_no_leader() -> None:
    quorum = sample_log_batches()
    quorum.leader = None
    with pytest.raises(AdapterError, match="the controller quorum has no leader"):
        await Following(quorum).load()


def test_quorum_voters_are_parsed_and_invalid_entries_skipped() -> None:
    voters = parse_voters("101@a:1, 102@[::1]:2,x@b:3,103@nonsense")
    assert {node: str(address) for node, address in voters.items()} == {101: "a:1", 102: "[::1]:2"}


async def test_metadata_batch_with_a_bad_checksum_raises_an_error_and_is_not_applied() -> None:
    following = Following(sample_log_batches())
    await following.load()
    data = bytearray(batch_of([topic("later", b"l" * 16)], 3))
    data[-3] ^= 1
    following.quorum.append(bytes(data), 1)
    with pytest.raises(AdapterError, match="checksum mismatch"):
        await following.follow()
    assert following.names() == ["orders"]


async def test_unknown_metadata_records_are_skipped() -> None:
    following = Following(sample_log_batches())
    await following.load()
    following.quorum.append(batch_bytes([b"\x01\x63\x00\x00"], 3), 1)
    following.quorum.append(batch_of([Record(9, {"topic": b"o" * 16})], 4), 1)
    assert events_of_type(await following.follow(), TopicsReplaced)[0].removed == ["orders"]
    assert following.follower.image is not None
    assert following.follower.image.state.unreadable == {(99, 0): 1}


async def test_metadata_log_is_resumed_without_a_reload_after_all_controllers_were_unreachable() -> None:
    following = Following(sample_log_batches())
    await following.load()
    image = following.follower.image
    following.quorum.down = {101, 102, 103}
    with pytest.raises(ConnectError):
        await following.follow()
    following.quorum.down = set()
    following.quorum.append(batch_of([topic("later", b"l" * 16)], 3), 1)

    await following.follow()

    assert following.names() == ["later", "orders"]
    assert following.follower.image is image
