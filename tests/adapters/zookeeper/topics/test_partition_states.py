import random
from collections.abc import Sequence

import pytest

from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET, lookup_replicas
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.zookeeper.connection.wire import NO_AUTH, NO_NODE, ZNode
from ktui.adapters.zookeeper.decode import UnreadableNodeError
from ktui.adapters.zookeeper.topics import partition_states
from ktui.adapters.zookeeper.topics.partition_states import (
    PartitionStateColumns,
    decode_partition_states,
    parse_partition_state,
)
from tests.adapters.zookeeper.raw import multi_read_response

BEFORE = b"what was read already"


def written(leader: int, epoch: int, isr: Sequence[int]) -> bytes:
    """Return a partition state as brokers write it."""
    brokers = ",".join(map(str, isr)).encode()
    return b'{"controller_epoch":3,"leader":%d,"version":1,"leader_epoch":%d,"isr":[%s]}' % (
        leader, epoch, brokers,
    )  # fmt: skip


def random_nodes(chance: random.Random, number: int) -> list[ZNode]:
    return [
        ZNode(
            written(chance.randint(-1, 2_000), chance.randint(0, 10**6), chance.sample(range(99), row % 5)),
            version=chance.randint(0, 2**31 - 1),
            czxid=5,
            mzxid=chance.randint(0, 2**62),
            mtime=chance.randint(0, 2**42),
        )
        for row in range(number)
    ]


def columns(states: PartitionStateColumns) -> list[object]:
    return [list(column) for column in states[:-1]] + [states.faults]


def one_by_one(response: bytes) -> list[object]:
    return columns(partition_states._decode_individually(response, len(BEFORE)))


@pytest.mark.slow
def test_well_formed_partition_states_are_decoded_in_bulk_rather_than_one_by_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    response = BEFORE + multi_read_response(random_nodes(random.Random(4), 500))
    expected = one_by_one(response)
    monkeypatch.setattr(
        partition_states, "_decode_individually", lambda *response: pytest.fail("read one at a time")
    )
    assert columns(decode_partition_states(response, len(BEFORE))) == expected


@pytest.mark.slow
def test_bulk_partition_state_decoding_matches_individual_decoding_on_corrupted_data() -> None:
    chance = random.Random(7)
    for _ in range(3_000):
        nodes = random_nodes(chance, 4)
        text = bytearray(nodes[2].data)
        for _ in range(chance.randint(1, 2)):
            at = chance.randrange(len(text))
            text[at : at + chance.randint(0, 2)] = chance.choice(
                (b"", b"0", b"-", b" ", b",", b"]", b"}", b'"', b"9" * 12, b"\xff", b'"leader":', bytes(text))
            )
        nodes[2] = nodes[2]._replace(data=bytes(text))
        response = BEFORE + multi_read_response(nodes)
        assert columns(decode_partition_states(response, len(BEFORE))) == one_by_one(response)


def test_partition_leader_is_unknown_if_the_state_znode_is_missing_or_unreadable() -> None:
    nodes = [ZNode(written(2, 5, [2, 1]), 7, 1, 9, mtime=4), NO_NODE, NO_AUTH, ZNode(b"{", 1, 1, 9)]
    states = decode_partition_states(multi_read_response(nodes), 0)
    assert list(states.leaders) == [2, NOT_LOADED, NOT_LOADED, NOT_LOADED]
    assert list(states.versions[:2]) == [7, -1]
    assert states.faults == {
        2: "cannot be read (ZooKeeper error -102)",
        3: "a partition's state does not contain valid JSON",
    }
    assert states.part(1, 3).faults == {1: "cannot be read (ZooKeeper error -102)"}
    assert list(states.part(0, 1).written) == [9]


def test_decoding_partition_states_raises_a_protocol_error_if_the_response_is_truncated() -> None:
    assert columns(decode_partition_states(multi_read_response([]), 0)) == [[], [], [], [], [], [], {}]
    with pytest.raises(ProtocolError):
        decode_partition_states(multi_read_response(random_nodes(random.Random(1), 3))[:90], 0)


def test_leader_and_isr_are_parsed_from_a_partition_state_znode() -> None:
    leader, epoch, in_sync = parse_partition_state(written(2, 5, [2, 1, 3]))
    assert (leader, epoch, lookup_replicas(in_sync)) == (2, 5, (2, 1, 3))
    assert parse_partition_state(b'{"leader":-1,"leader_epoch":6,"isr":[],"leader_recovery_state":1}') == (
        NO_LEADER,
        6,
        EMPTY_REPLICA_SET,
    )
    assert parse_partition_state(b'{"leader":-2,"leader_epoch":6,"isr":[]}').leader == NO_LEADER


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"{}",
        b'{"leader":1}',
        b'{"leader":1,"leader_epoch":99999999999,"isr":[]}',
        b'{"leader":99999999999,"leader_epoch":1,"isr":[]}',
        b'{"leader":1,"leader_epoch":1,"isr":"1"}',
        b'{"leader":1,"leader_epoch":-7,"isr":[]}',
    ],
)
def test_parsing_a_partition_state_fails_if_a_field_is_missing_or_invalid(data: bytes) -> None:
    with pytest.raises(UnreadableNodeError):
        parse_partition_state(data)
