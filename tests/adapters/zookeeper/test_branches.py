"""Config, ACL and feature events from the ZooKeeper source, with and without tree watches."""

from collections.abc import Callable, Mapping

import pytest

from ktui.adapters.cluster.events import (
    SENSITIVE,
    AclsChanged,
    BrokersChanged,
    ConfigsChanged,
    FeaturesChanged,
    TopicsReplaced,
)
from ktui.adapters.zookeeper.acl_branch import AclBranch
from ktui.adapters.zookeeper.config_branch import ConfigBranch
from ktui.adapters.zookeeper.connection.protocol import SessionState
from ktui.adapters.zookeeper.connection.wire import NO_NODE, ZNode
from ktui.adapters.zookeeper.decode import UnreadableNodeError
from tests.adapters.zookeeper.tree import Tree
from tests.adapters.zookeeper.watched import Watched


def config(tree: Tree, path: str, values: Mapping[str, str], number: int) -> None:
    """Write the config znode and then its change notification, as brokers do."""
    tree.put(f"/config/{path}", {"version": 1, "config": dict(values)})
    tree.put(f"/config/changes/config_change_{number:010}", {"version": 2, "entity_path": path})


def write_acls(tree: Tree, path: str, *principals: str, number: int) -> None:
    acls = [
        {"principal": name, "permissionType": "Allow", "operation": "DescribeConfigs", "host": "*"}
        for name in principals
    ]
    tree.put(path, {"version": 1, "acls": acls})
    changes = "/kafka-acl-changes" if path.startswith("/kafka-acl/") else "/kafka-acl-extended-changes"
    tree.put(f"{changes}/acl_changes_{number:010}")


@pytest.fixture
async def settled(tree: Tree, start: Callable[..., Watched]) -> Watched:
    """Return a source that has read all branches, with the initial events discarded."""
    config(tree, "topics/orders", {"retention.ms": "5", "min.insync.replicas": "2"}, 4)
    config(tree, "users/ann", {"SCRAM-SHA-256": "salt=c2FsdA==,stored_key=a,server_key=b,iterations=4096"}, 5)
    write_acls(tree, "/kafka-acl/Topic/orders", "User:ann", number=1)
    write_acls(tree, "/kafka-acl-extended/prefixed/Group/g-", "User:ann", number=1)
    levels = {"a.version": {"max_version_level": 1}, "b.version": {"max_version_level": 1}}
    tree.put("/feature", {"version": 2, "status": 1, "features": levels})
    watched = start()
    await watched.until(lambda: watched.is_complete)
    marks = {"/config/topics/mark": ConfigsChanged, "/kafka-acl/Topic/mark": AclsChanged}
    for path, kind in marks.items():
        while not watched.of(kind):
            if kind is ConfigsChanged:
                config(tree, "topics/mark", {"a": str(tree.zxid)}, tree.zxid)
            else:
                write_acls(tree, path, f"User:{tree.zxid}", number=tree.zxid)
            await watched.rounds(1)
    watched.events.clear()
    return watched


async def test_change_to_a_topic_config_znode_emits_an_event_with_the_changed_configs(
    settled: Watched,
) -> None:
    config(settled.tree, "topics/orders", {"retention.ms": "6", "cleanup.policy": "compact"}, 9_006)
    await settled.until(lambda: settled.of(ConfigsChanged))
    (event,) = settled.of(ConfigsChanged)
    assert (event.resource_type, event.resource_name) == ("topic", "orders")
    assert event.changes == {"retention.ms": "6", "cleanup.policy": "compact", "min.insync.replicas": None}
    node = settled.tree.nodes["/config/topics/orders"]
    assert (event.stamp.happened_at, event.stamp.position) == (node.written_at, node.mzxid)


async def test_first_configs_of_a_topic_are_no_change(settled: Watched) -> None:
    config(settled.tree, "topics/new", {"retention.ms": "6"}, 9_006)
    config(settled.tree, "topics/orders", {"retention.ms": "7"}, 9_007)
    await settled.until(lambda: settled.of(ConfigsChanged))
    config(settled.tree, "topics/new", {"retention.ms": "6", "segment.ms": "8"}, 9_008)
    await settled.until(lambda: len(settled.of(ConfigsChanged)) >= 2)
    changes = [event.changes for event in settled.of(ConfigsChanged) if event.resource_name == "new"]
    assert changes == [{"segment.ms": "8"}]


async def test_empty_user_znode_causes_no_error_if_the_user_has_only_per_client_quotas(
    settled: Watched,
) -> None:
    """In this case Kafka creates the user's znode without data."""
    config(settled.tree, "users/bob/clients/app", {"producer_byte_rate": "1024"}, 9_006)
    config(settled.tree, "topics/orders", {"retention.ms": "7"}, 9_007)
    await settled.until(lambda: any(event.resource_name == "orders" for event in settled.of(ConfigsChanged)))
    assert settled.faults == {}


async def test_secrets_changed_in_zookeeper_are_reported_without_their_values(settled: Watched) -> None:
    scram = {"SCRAM-SHA-256": "salt=b3RoZXI=,stored_key=c,server_key=d,iterations=4096"}
    config(settled.tree, "users/ann", scram, 9_007)
    keys = {
        "listener.name.x.ssl.keystore.password": "hunter2",
        "my.plugin": "hunter2",
        "log.retention.ms": "1",
    }
    config(settled.tree, "brokers/<default>", keys, 9_008)
    await settled.until(lambda: len(settled.of(ConfigsChanged)) == 2)
    user, broker = settled.of(ConfigsChanged)
    assert (user.resource_type, user.resource_name, user.changes) == (
        "user", "ann", {"SCRAM-SHA-256": SENSITIVE},
    )  # fmt: skip
    assert (broker.resource_type, broker.resource_name) == ("broker", "")
    assert broker.changes == {**dict.fromkeys(keys, SENSITIVE), "log.retention.ms": "1"}
    assert "hunter2" not in str(settled.events)


async def test_change_to_an_acl_znode_emits_an_event_with_the_added_and_removed_acls(
    settled: Watched,
) -> None:
    write_acls(settled.tree, "/kafka-acl/Topic/orders", "User:bob", number=9_009)
    write_acls(settled.tree, "/kafka-acl-extended/prefixed/Group/g-", "User:ann", "User:eve", number=9_010)
    await settled.until(lambda: len(settled.of(AclsChanged)) == 2)
    literal, prefixed = settled.of(AclsChanged)
    assert list(literal.added) == ["User:bob ALLOW DESCRIBE_CONFIGS on TOPIC LITERAL orders from *"]
    assert list(literal.removed) == ["User:ann ALLOW DESCRIBE_CONFIGS on TOPIC LITERAL orders from *"]
    assert list(prefixed.added) == ["User:eve ALLOW DESCRIBE_CONFIGS on GROUP PREFIXED g- from *"]
    assert prefixed.stamp.position == settled.tree.nodes["/kafka-acl-extended/prefixed/Group/g-"].mzxid
    settled.tree.delete("/kafka-acl/Topic/orders")
    settled.tree.put("/kafka-acl-changes/acl_changes_0000009011")
    await settled.until(lambda: len(settled.of(AclsChanged)) == 3)
    assert list(settled.of(AclsChanged)[-1].removed) == list(literal.added)


async def test_config_changes_while_disconnected_from_zookeeper_are_reported_after_reconnecting(
    settled: Watched,
) -> None:
    settled.session.become(SessionState.SUSPENDED)
    config(settled.tree, "topics/orders", {"retention.ms": "7", "min.insync.replicas": "2"}, 9_012)
    settled.tree.delete("/config/users/ann")
    settled.tree.put("/feature", {"status": 1, "features": {"a.version": {"max_version_level": 2}}})
    settled.session.become(SessionState.CONNECTED)
    await settled.until(lambda: len(settled.of(ConfigsChanged)) == 2 and settled.of(FeaturesChanged))
    changes = {event.resource_name: event.changes for event in settled.of(ConfigsChanged)}
    assert changes == {"orders": {"retention.ms": "7"}, "ann": {"SCRAM-SHA-256": None}}
    (features,) = settled.of(FeaturesChanged)
    assert features.levels == {"a.version": 2, "b.version": 0}


async def test_read_error_names_the_znode_if_access_is_denied_or_the_data_is_malformed(
    tree: Tree, start: Callable[..., Watched]
) -> None:
    tree.put("/config/users/ann", {})
    tree.hidden |= {"/config/users", "/kafka-acl"}
    tree.put("/config/topics/orders", b"?")
    watched = start()
    await watched.until(lambda: {"configuration", "ACLs"} <= watched.faults.keys())
    assert watched.faults["configuration"].endswith("a ZooKeeper ACL hides /config/users")
    assert watched.faults["ACLs"].endswith("hides /kafka-acl")
    tree.hidden.clear()
    watched.source.refresh()
    await watched.until(lambda: "/config/topics/orders" in watched.faults.get("configuration", ""))


async def test_zookeeper_broker_changes_are_reported_before_the_resulting_leader_changes(
    settled: Watched,
) -> None:
    """Without recursive watches, both changes are reported, but in either order."""
    settled.tree.delay_s = 0.02
    settled.tree.delete("/brokers/ids/1")
    settled.tree.state("orders", 0, 2, [2, 3], epoch=1)
    await settled.until(lambda: settled.of(TopicsReplaced) and settled.of(BrokersChanged))
    assert settled.rows("orders")[0].leader == 2
    kinds = [type(event).__name__ for event in settled.events]
    if settled.tree.has_tree_watches:
        assert kinds.index("BrokersChanged") < kinds.index("TopicsReplaced")


@pytest.mark.parametrize(
    ("path", "resource"),
    [
        ("/config/topics/a%2Fb", ("topic", "a/b")),
        ("/config/users/<default>", ("user", "")),
        ("/config/users/ann/clients/x", ("user", "ann, client-id x")),
        ("/config/users/%3Ca/clients/<default>", ("user", "<a, client-id <default>")),
        ("/config/clients/c", ("client-id", "c")),
        ("/config/ips/10.0.0.1", ("ip", "10.0.0.1")),
    ],
)
def test_config_znode_path_maps_to_a_resource_type_and_name(path: str, resource: tuple[str, str]) -> None:
    branch = ConfigBranch()
    assert branch.update(path, ZNode(b'{"config":{}}', 0, 1, 1)) == []
    (event,) = branch.update(path, ZNode(b'{"config":{"k":"v"}}', 0, 1, 1))
    assert isinstance(event, ConfigsChanged)
    assert (event.resource_type, event.resource_name) == resource


@pytest.mark.parametrize(
    "path", ["/config", "/config/topics", "/config/changes/x", "/config/other/x", "/configx/a/b"]
)
def test_config_tracking_ignores_znodes_that_hold_no_resource_configs(path: str) -> None:
    assert not ConfigBranch().covers(path)
    assert ConfigBranch().update(path, ZNode(b"{}")) == []


def test_deleting_a_topic_config_znode_emits_no_config_change_event() -> None:
    branch = ConfigBranch()
    branch.update("/config/topics/a", ZNode(b'{"config":{"k":"v"}}', 0, 1, 1))
    assert branch.update("/config/topics/a", ZNode(b"", error=NO_NODE)) == []
    assert list(branch.known_paths()) == []


@pytest.mark.parametrize("data", [b"", b"[]", b'{"acls":{}}', b'{"acls":[1]}'])
def test_last_known_acls_are_kept_if_an_acl_znode_becomes_malformed(data: bytes) -> None:
    branch = AclBranch()
    path = "/kafka-acl/Topic/a"
    branch.update(path, ZNode(b'{"acls":[{"principal":"User:a"}]}', 0, 1, 1))
    with pytest.raises(UnreadableNodeError):
        branch.update(path, ZNode(data, 1, 1, 2))
    assert branch.update(path, ZNode(b'{"acls":[{"principal":"User:a"}]}', 2, 1, 3)) == []
