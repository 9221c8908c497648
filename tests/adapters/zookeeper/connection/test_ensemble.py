import pytest

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.zookeeper.connection.ensemble import Ensemble, parse_ensemble

ZK1 = Address("zk1", 2181)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("zk1:2181", Ensemble((Address("zk1", 2181),))),
        ("zk1:2181,zk2:2182/kafka", Ensemble((Address("zk1", 2181), Address("zk2", 2182)), "/kafka")),
        ("zk1,[::1]:2199,[::2]/a/b/", Ensemble((ZK1, Address("::1", 2199), Address("::2", 2181)), "/a/b")),
        ("zk1:2181/kafka,zk2:2181/kafka", Ensemble((ZK1,), "/kafka,zk2:2181/kafka")),
        ("zk1:, ::1:2199,", Ensemble((ZK1, Address("::1", 2199)))),
        ("zk1:2181/", Ensemble((Address("zk1", 2181),))),
    ],
)
def test_zookeeper_connect_string_round_trips(text: str, expected: Ensemble) -> None:
    assert parse_ensemble(text, "-z") == expected
    assert parse_ensemble(str(expected), "-z") == expected


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "no address"),
        ("/kafka", "no address"),
        ("zk1:0", "port"),
        ("zk1:x/kafka", "port"),
        ("ann:12/a,b@zk1:1", "invalid address"),
        ("zk1:1/a//b", "not a valid ZooKeeper path"),
        ("zk1:1/../b", "not a valid ZooKeeper path"),
    ],
)
def test_invalid_zookeeper_connect_string_is_rejected_with_the_reason(text: str, reason: str) -> None:
    with pytest.raises(ConfigError, match=reason):
        parse_ensemble(text, "--zookeeper")


def test_zookeeper_paths_are_prefixed_with_the_chroot() -> None:
    assert Ensemble((), "/kafka").path("/brokers/ids") == "/kafka/brokers/ids"
    assert Ensemble((), "/kafka").path("/") == "/kafka"
    assert Ensemble(()).path("/") == "/"


def test_everything_after_the_first_slash_is_the_chroot_as_in_kafka() -> None:
    ensemble = parse_ensemble("zk1:1/kafka,zk2:1/kafka", "-z")
    assert (list(map(str, ensemble.addresses)), ensemble.chroot) == (["zk1:1"], "/kafka,zk2:1/kafka")
