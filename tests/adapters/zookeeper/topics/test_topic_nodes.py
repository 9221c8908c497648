import pytest

from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.zookeeper.decode import UnreadableNodeError
from ktui.adapters.zookeeper.topics.topic_nodes import parse_topic_node

V1 = b'{"version":1,"partitions":{"1":[2,3],"0":[1,2]}}'
V2 = (
    b'{"version":2,"partitions":{"2":[3,1],"1":[2,3,1],"0":[1,2]},"adding_replicas":{"1":[1],"2":[]},'
    b'"removing_replicas":{"1":[3]}}'
)
V3 = (
    b'{"removing_replicas":{},"partitions":{"10":[1],"9":[1],"8":[1],"7":[1],"6":[1],"5":[1],"4":[1],"3":[1],"2":[1],'
    b'"1":[1],"0":[3]},"topic_id":"jSuOy-zLvEZ0bhX6BSJRZA","adding_replicas":{},"version":3}'
)


def replicas(data: bytes) -> list[tuple[int, ...]]:
    return [lookup_replicas(number) for number in parse_topic_node("orders", data).replicas]


def test_topic_znode_is_parsed_in_every_version() -> None:
    assert replicas(V1) == [(1, 2), (2, 3)]
    assert parse_topic_node("orders", V1).id is None
    assert replicas(V2) == [(1, 2), (2, 3, 1), (3, 1)]
    assert parse_topic_node("orders", V2).moving == (1,)
    assert parse_topic_node("orders", V2).adding == ((1, (1,)),)
    assert replicas(V3) == [(3,)] + 10 * [(1,)]
    assert parse_topic_node("orders", V3).id == bytes.fromhex("8d2b8ecbeccbbc46746e15fa05225164")
    assert parse_topic_node("orders", V3).moving == ()


def test_gaps_in_the_partition_numbers_of_a_topic_znode_become_partitions_without_replicas() -> None:
    assert replicas(b'{"partitions":{"2":[1]}}') == [(), (), (1,)]
    assert replicas(b'{"partitions":{}}') == []


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"{}",
        b'{"partitions":[]}',
        b'{"partitions":{"x":[1]}}',
        b'{"partitions":{"-1":[1]}}',
        b'{"partitions":{"999999999":[1]}}',
        b'{"partitions":{"0":1}}',
        b'{"partitions":{"0":["1"]}}',
        b'{"partitions":{"0":[[1]]}}',
        b'{"partitions":{"0":[-5]}}',
        b'{"partitions":{"0":[1]},"adding_replicas":{"x":[1]}}',
    ],
)
def test_error_for_a_malformed_topic_znode_includes_the_znode_path(data: bytes) -> None:
    with pytest.raises(UnreadableNodeError, match="/brokers/topics/orders"):
        parse_topic_node("orders", data)
