import pytest

from ktui.adapters.zookeeper.decode import (
    ControllerNode,
    FeatureNode,
    MigrationNode,
    UnreadableNodeError,
    parse_cluster_id,
    parse_config_overrides,
    parse_controller,
    parse_controller_epoch,
    parse_feature_node,
    parse_migration_node,
    parse_topic_id,
)


def test_cluster_id_znode_is_parsed() -> None:
    assert parse_cluster_id(b'{"version":"1","id":"st1C5ysiS-iZI1dMWpEtBg"}') == "st1C5ysiS-iZI1dMWpEtBg"


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (b'{"version":1,"brokerid":2,"timestamp":"1795448176024"}', ControllerNode(2)),
        (b'{"version":2,"brokerid":2,"timestamp":"1","kraftControllerEpoch":-1}', ControllerNode(2)),
        (b'{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":5}', ControllerNode(3000, 5)),
        (b'{"brokerid":"4","some_new_key":{}}', ControllerNode(4)),
    ],
)
def test_controller_znode_is_parsed_in_every_version(data: bytes, expected: ControllerNode) -> None:
    assert parse_controller(data) == expected
    assert parse_controller(data).is_kraft == (expected.kraft_epoch >= 0)


def test_controller_epoch_znode_is_parsed() -> None:
    assert parse_controller_epoch(b"17") == 17


def test_feature_and_migration_znodes_are_parsed() -> None:
    enabled = b'{"features":{"group.version":{"max_version_level":1}},"version":2,"status":1}'
    assert parse_feature_node(enabled) == FeatureNode(True, {"group.version": 1})
    assert parse_feature_node(b'{"features":{},"version":1,"status":0}') == FeatureNode(False, {})
    copied = (
        b'{"version":0,"kraft_metadata_offset":812,"kraft_controller_id":3000,"kraft_metadata_epoch":4,'
        b'"kraft_controller_epoch":5}'
    )
    assert parse_migration_node(copied) == MigrationNode(3000, 812)


def test_topic_ids_in_znodes_are_decoded_as_sixteen_bytes() -> None:
    assert parse_topic_id("jSuOy-zLvEZ0bhX6BSJRZA") == bytes.fromhex("8d2b8ecbeccbbc46746e15fa05225164")
    assert parse_topic_id("short") is None
    assert parse_topic_id("é" * 22) is None
    assert parse_topic_id(None) is None


@pytest.mark.parametrize("data", [b"", b"{", b"[]", b"\xff", b'"text"', b"[" * 100_000])
def test_parsing_a_znode_fails_if_its_data_is_not_a_json_object(data: bytes) -> None:
    for decode in (parse_cluster_id, parse_controller, parse_feature_node, parse_migration_node):
        with pytest.raises(UnreadableNodeError):
            decode(data)
    with pytest.raises(UnreadableNodeError):
        parse_config_overrides(data, "/config/topics/orders")


@pytest.mark.parametrize("data", [b"x", b"", b"\xff\xfe"])
def test_parsing_the_controller_epoch_znode_fails_if_its_data_is_not_a_number(data: bytes) -> None:
    with pytest.raises(UnreadableNodeError):
        parse_controller_epoch(data)


def test_parsing_a_znode_fails_if_a_json_field_has_the_wrong_type() -> None:
    for data in (b'{"brokerid":null}', b'{"brokerid":true}', b'{"brokerid":"x"}'):
        with pytest.raises(UnreadableNodeError, match="brokerid"):
            parse_controller(data)
    with pytest.raises(UnreadableNodeError):
        parse_config_overrides(b'{"config":[]}', "/config/topics/orders")
