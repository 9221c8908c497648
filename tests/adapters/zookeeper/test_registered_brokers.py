import pytest

from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.adapters.common.addresses import Address
from ktui.adapters.zookeeper.decode import UnreadableNodeError
from ktui.adapters.zookeeper.registered_brokers import (
    AdvertisedEndpoint,
    BrokerNode,
    parse_broker_registration,
)

V1 = b'{"jmx_port":9999,"timestamp":"2233345666","host":"localhost","version":1,"port":9092}'
V2 = b'{"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://host1:9092"],"host":"host1","version":2,"port":9092}'
V3 = (
    b'{"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://host1:9092","SSL://host1:9093"],"rack":"dc1",'
    b'"host":"host1","version":3,"port":9092}'
)
V4 = (
    b'{"listener_security_protocol_map":{"CLIENT":"SASL_SSL","REPLICATION":"PLAINTEXT"},'
    b'"endpoints":["CLIENT://host1:9092","REPLICATION://[2001:db8::1]:9093"],"jmx_port":-1,"port":-1,"host":null,'
    b'"version":4,"timestamp":"1700000000000","rack":"dc1"}'
)
V5 = (
    b'{"features":{"group.version":{"min_version":0,"max_version":1}},"listener_security_protocol_map":'
    b'{"PLAINTEXT":"PLAINTEXT"},"endpoints":["PLAINTEXT://127.0.0.1:27882"],"jmx_port":-1,"port":27882,'
    b'"host":"127.0.0.1","version":5,"timestamp":"1795448176024","rack":"r1"}'
)


@pytest.mark.parametrize(
    ("data", "endpoints", "rack"),
    [
        (V1, (AdvertisedEndpoint("PLAINTEXT", "PLAINTEXT", "localhost", 9092),), None),
        (V2, (AdvertisedEndpoint("PLAINTEXT", "PLAINTEXT", "host1", 9092),), None),
        (
            V3,
            (
                AdvertisedEndpoint("PLAINTEXT", "PLAINTEXT", "host1", 9092),
                AdvertisedEndpoint("SSL", "SSL", "host1", 9093),
            ),
            "dc1",
        ),
        (
            V4,
            (
                AdvertisedEndpoint("CLIENT", "SASL_SSL", "host1", 9092),
                AdvertisedEndpoint("REPLICATION", "PLAINTEXT", "2001:db8::1", 9093),
            ),
            "dc1",
        ),
        (V5, (AdvertisedEndpoint("PLAINTEXT", "PLAINTEXT", "127.0.0.1", 27882),), "r1"),
    ],
)
def test_broker_registration_znode_is_parsed_in_every_version(
    data: bytes, endpoints: tuple[AdvertisedEndpoint, ...], rack: str | None
) -> None:
    node = parse_broker_registration(1, data, 33)
    assert (node.endpoints, node.rack, node.epoch) == (endpoints, rack, 33)


def test_broker_address_comes_from_the_listener_that_matches_the_client_security_protocol() -> None:
    node = parse_broker_registration(7, V4, 1)
    assert node.address("SASL_SSL") == Address("host1", 9092)
    assert node.address("PLAINTEXT") == Address("2001:db8::1", 9093)
    assert node.as_broker("PLAINTEXT") == Broker(
        7, "2001:db8::1", 9093, "dc1", BrokerState.UP, registered_at=1_700_000_000.0, epoch=1
    )


def test_broker_has_no_address_to_connect_to_if_no_listener_matches_the_security_protocol() -> None:
    node = parse_broker_registration(7, V3, 1)
    assert node.address("SASL_SSL") is None
    assert node.as_broker("SASL_SSL").port == 9092


def test_broker_listener_named_after_the_protocol_is_preferred() -> None:
    inner = AdvertisedEndpoint("INTERNAL", "PLAINTEXT", "inner", 1)
    plain = AdvertisedEndpoint("PLAINTEXT", "PLAINTEXT", "plain", 2)
    assert BrokerNode(1, (inner, plain), None, None, 1).endpoint("PLAINTEXT") == plain
    assert BrokerNode(1, (inner,), None, None, 1).endpoint("PLAINTEXT") == inner
    assert BrokerNode(1, (), None, None, 1).endpoint("PLAINTEXT") is None


def test_endpoints_with_an_invalid_host_or_port_are_omitted_from_a_broker_registration() -> None:
    node = parse_broker_registration(
        1, b'{"endpoints":["PLAINTEXT://:9092","X://h:0","rubbish",5,"SSL://h:99999","SSL://h:1"]}', 1
    )
    assert node.endpoints == (AdvertisedEndpoint("SSL", "SSL", "h", 1),)
    assert node.registered_at is None


@pytest.mark.parametrize("data", [b"", b"{]", b"7", b'{"timestamp":"soon","endpoints":[]}'])
def test_error_for_a_malformed_broker_registration_names_the_znode(data: bytes) -> None:
    with pytest.raises(UnreadableNodeError, match="/brokers/ids/5"):
        parse_broker_registration(5, data, 1)
