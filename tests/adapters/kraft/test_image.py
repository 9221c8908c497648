"""The events that the metadata image emits for each record type."""

from typing import Any

import pytest

from ktui.adapters.cluster.events import (
    SENSITIVE,
    AclsChanged,
    BrokersChanged,
    ClusterEvent,
    ClusterIdentified,
    ConfigsChanged,
    ControllerChanged,
    FeaturesChanged,
    SettingsChanged,
    SourceName,
    Stamp,
    TopicsReplaced,
)
from ktui.adapters.cluster.model import BrokerState, Controller, Mode
from ktui.adapters.cluster.partitions import partition_at, partitions
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.image import MetadataImage
from tests.adapters.kraft.record_builders import ORDERS, OTHER, broker, change, partition, topic
from tests.adapters.kraft.reference_log import Record, batch_bytes, batch_of, leader_change


class Log:
    """Appends batches to an image."""

    def __init__(self, image: MetadataImage | None = None) -> None:
        self.image = image or MetadataImage()
        self.next = 0

    def append(self, *records: Record, at_ms: int = 1_000) -> list[ClusterEvent]:
        return self.raw(batch_of(records, self.next, at_ms=at_ms), len(records))

    def raw(self, data: bytes, records: int = 1) -> list[ClusterEvent]:
        self.next += records
        return [
            event for batch in iter_log_batches(data) for event in self.image.apply_batch(batch, seen_at=9.0)
        ]


def only(events: list[ClusterEvent], kind: type[Any]) -> Any:
    (event,) = [event for event in events if isinstance(event, kind)]
    return event


def config(kind: int, resource: str, name: str, value: str | None) -> Record:
    return Record(4, {"type": kind, "resource": resource, "name": name, "value": value})


def test_metadata_log_event_carries_its_log_position_and_timestamp() -> None:
    log = Log()
    log.append(Record(20, {}))
    event = only(log.append(topic(), partition(), at_ms=5_500), TopicsReplaced)
    assert event.stamp == Stamp(SourceName.METADATA_LOG, 9.0, 5.5, position=2, batch=1)


def test_partition_change_emits_a_new_event_without_modifying_the_earlier_event() -> None:
    log = Log()
    first = only(log.append(topic(), partition(0), partition(1)), TopicsReplaced)
    second = only(log.append(change(1, isr=[1, 2], leader=2)), TopicsReplaced)
    assert [len(list(partitions(event.topics[0].table))) for event in (first, second)] == [2, 2]
    row = partition_at(second.topics[0].table, 1)
    assert (row.leader, row.leader_epoch, row.isr, row.version) == (2, 1, (1, 2), 1)
    assert partition_at(first.topics[0].table, 1).isr == (1, 2, 3)


def test_partition_change_bumps_the_leader_epoch_even_if_it_names_the_same_leader() -> None:
    log = Log()
    log.append(topic(), partition())
    event = only(log.append(change(leader=1)), TopicsReplaced)
    assert partition_at(event.topics[0].table, 0).leader_epoch == 1


def test_topic_recreated_in_one_metadata_batch_is_replaced_not_removed() -> None:
    log = Log()
    log.append(topic(), partition())
    event = only(
        log.append(Record(9, {"topic": ORDERS}), topic(topic_id=OTHER), partition(topic_id=OTHER)),
        TopicsReplaced,
    )
    assert [state.id for state in event.topics] == [OTHER]
    assert event.removed == []


def test_topic_created_and_deleted_in_one_metadata_batch_emits_nothing() -> None:
    assert Log().append(topic(), partition(), Record(9, {"topic": ORDERS})) == []


def test_a_remove_topic_record_removes_the_topic() -> None:
    log = Log()
    log.append(topic(), partition())
    assert only(log.append(Record(9, {"topic": ORDERS})), TopicsReplaced).removed == ["orders"]


def test_reassignments_and_unclean_elections_are_reported_from_the_metadata_log() -> None:
    log = Log()
    log.append(topic(), partition(0), partition(1))
    event = only(log.append(change(1, adding=[4], replicas=[1, 2, 3, 4])), TopicsReplaced)
    assert (event.topics[0].moving, event.unclean) == ((1,), [])
    assert event.topics[0].adding == ((1, (4,)),)
    assert only(log.append(change(1, leader=2)), TopicsReplaced).topics[0].adding == ((1, (4,)),)
    event = only(log.append(change(1, adding=[], removing=[], leader=3, recovery=1)), TopicsReplaced)
    assert (event.topics[0].moving, event.unclean) == ((), [("orders", 1)])
    assert only(log.append(change(1, recovery=0)), TopicsReplaced).unclean == []


def test_broker_lifecycle_records_emit_events_with_the_new_broker_state() -> None:
    """Offline replicas are derived from broker state, so no topic is replaced."""
    log = Log()
    reported = only(log.append(broker(1), broker(2), broker(3, fenced=True)), BrokersChanged).brokers
    assert [(b.id, b.state, b.epoch, b.rack, b.registered_at) for b in reported] == [
        (1, BrokerState.UP, 101, "r1", 1.0),
        (2, BrokerState.UP, 102, "r1", 1.0),
        (3, BrokerState.FENCED, 103, "r1", 1.0),
    ]
    event = only(log.append(topic(), partition()), TopicsReplaced)
    assert partition_at(event.topics[0].table, 0).offline is None
    events = log.append(Record(17, {"broker": 2, "epoch": 102, "shutting_down": 1}, 1))
    assert only(events, BrokersChanged).brokers[1].state is BrokerState.SHUTTING_DOWN
    assert not any(isinstance(event, TopicsReplaced) for event in events)
    events = log.append(change(isr=[1]), Record(17, {"broker": 2, "epoch": 102, "fenced": 1}, 1))
    assert only(events, BrokersChanged).brokers[1].state is BrokerState.FENCED
    row = partition_at(only(events, TopicsReplaced).topics[0].table, 0)
    assert (row.isr, row.offline) == ((1,), None)
    events = log.append(Record(1, {"broker": 3, "epoch": 103}))
    assert [b.id for b in only(events, BrokersChanged).brokers] == [1, 2]
    assert not any(isinstance(event, TopicsReplaced) for event in events)


def test_legacy_fence_and_unfence_records_are_applied() -> None:
    log = Log()
    log.append(broker(1))
    for kind, state in ((7, BrokerState.FENCED), (8, BrokerState.UP)):
        events = log.append(Record(kind, {"broker": 1, "epoch": 101}))
        assert only(events, BrokersChanged).brokers[0].state is state


def test_broker_keeps_its_fencing_time_if_it_registers_again_while_fenced() -> None:
    log = Log()
    log.append(broker(1))
    records = (
        Record(17, {"broker": 1, "epoch": 101, "fenced": 1}, 1),
        broker(1, fenced=True),
        Record(17, {"broker": 1, "epoch": 101, "fenced": -1}, 1),
    )
    since = [
        only(log.append(record, at_ms=at_s * 1_000), BrokersChanged).brokers[0].since
        for at_s, record in enumerate(records, 2)
    ]
    assert since == [2.0, 2.0, None]


@pytest.mark.parametrize(("protocol", "address"), [("PLAINTEXT", "outside:40001"), (None, "inside:9091")])
def test_broker_address_comes_from_the_listener_that_matches_the_client_security_protocol(
    protocol: str | None, address: str
) -> None:
    (reported,) = only(Log(MetadataImage(protocol=protocol)).append(broker(1)), BrokersChanged).brokers
    assert f"{reported.host}:{reported.port}" == address


def test_leader_change_record_sets_the_active_controller_and_its_endpoint() -> None:
    log = Log()
    endpoint = {"name": "CONTROLLER", "host": "c1", "port": 9093, "protocol": 0}
    fields = {"controller": 101, "incarnation": bytes(16), "migration_ready": False}
    log.append(Record(27, {**fields, "endpoints": [endpoint], "features": []}))
    event = only(log.raw(leader_change(101, log.next, epoch=7)), ControllerChanged)
    assert event.controller == Controller(101, 7, "quorum", "c1:9093", since=1.0)
    log.append(Record(29, {"controller": 101}))
    event = only(log.raw(leader_change(101, log.next, epoch=8, at_ms=9_000)), ControllerChanged)
    assert event.controller == Controller(101, 8, "quorum", since=9.0)


def test_feature_and_migration_records_set_the_metadata_version_and_cluster_mode() -> None:
    log = Log()
    events = log.append(Record(12, {"name": "metadata.version", "level": 33}))
    assert only(events, FeaturesChanged).levels == {"metadata.version": 33}
    assert only(events, ClusterIdentified).metadata_version == "4.4-IV2"
    assert only(log.append(Record(21, {"state": 1})), ClusterIdentified).mode is Mode.MIGRATING
    assert only(log.append(Record(21, {"state": 3})), ClusterIdentified).mode is Mode.KRAFT


def test_topic_configs_override_cluster_defaults_and_static_defaults() -> None:
    log = Log(MetadataImage(defaults=TopicSettings(1, 604_800_000, -1, "delete")))
    events = log.append(topic(), partition(), config(2, "orders", "min.insync.replicas", "2"))
    assert only(events, SettingsChanged).settings == {"orders": TopicSettings(2, 604_800_000, -1, "delete")}
    events = log.append(config(4, "", "log.retention.hours", "2"))
    assert only(events, SettingsChanged).settings["orders"].retention_ms == 7_200_000
    events = log.append(
        config(4, "", "log.retention.ms", "5"), config(2, "orders", "min.insync.replicas", None)
    )
    assert only(events, SettingsChanged).settings == {"orders": TopicSettings(1, 5, -1, "delete")}
    events = log.append(config(4, "2", "log.retention.ms", "7"))
    assert not any(isinstance(event, SettingsChanged) for event in events)
    (event,) = log.image.set_defaults(TopicSettings(3, 1, 2, "compact"), Stamp(SourceName.METADATA_LOG, 1.0))
    assert isinstance(event, SettingsChanged)
    assert event.settings == {"orders": TopicSettings(3, 5, 2, "compact")}


def test_recreated_topic_loses_its_old_configs_in_the_metadata_image() -> None:
    log = Log()
    log.append(topic(), partition(), config(2, "orders", "min.insync.replicas", "2"))
    log.append(Record(9, {"topic": ORDERS}))
    events = log.append(topic(topic_id=OTHER), partition(topic_id=OTHER))
    assert only(events, SettingsChanged).settings == {"orders": TopicSettings()}


def test_metadata_log_config_changes_are_reported_with_secrets_redacted() -> None:
    secret = "hunter2-in-clear"
    log = Log()
    events = log.append(
        config(2, "orders", "retention.ms", "5"),
        config(4, "1", "ssl.keystore.password", secret),
        config(4, "1", "listener.name.x.scram-sha-256.sasl.jaas.config", secret),
        config(4, "", "my.plugin.setting", secret),
        config(4, "", "log.cleaner.threads", "2"),
        config(4, "", "ssl.truststore.password", None),
        config(16, "sub", "interval.ms", "1000"),
        config(32, "g", "share.session.timeout.ms", None),
        Record(11, {
            "name": "alice", "mechanism": 2, "salt": secret.encode(), "stored": secret.encode(),
            "server": secret.encode(), "iterations": 4096,
        }),
        Record(10, {
            "owner": "User:a", "requester": "User:a", "renewers": [], "issued": 1, "most": 2, "expires": 3,
            "token": secret,
        }),
    )  # fmt: skip
    changes = {(e.resource_type, e.resource_name): e.changes for e in events if isinstance(e, ConfigsChanged)}
    assert changes == {
        ("topic", "orders"): {"retention.ms": "5"},
        ("broker", "1"): {
            "ssl.keystore.password": SENSITIVE, "listener.name.x.scram-sha-256.sasl.jaas.config": SENSITIVE,
        },
        ("broker", ""): {
            "my.plugin.setting": SENSITIVE, "log.cleaner.threads": "2", "ssl.truststore.password": None,
        },
        ("client-metrics", "sub"): {"interval.ms": "1000"},
        ("group", "g"): {"share.session.timeout.ms": None},
        ("user", "alice"): {"SCRAM-SHA-512": SENSITIVE},
    }  # fmt: skip
    assert secret not in repr(events)
    assert secret not in repr(vars(log.image.state))


def test_quota_records_are_reported_as_config_changes() -> None:
    def quota(value: float, *, remove: bool, **entity: str | None) -> Record:
        named = [{"type": kind.replace("_", "-"), "name": name} for kind, name in entity.items()]
        return Record(14, {"entity": named, "key": "producer_byte_rate", "value": value, "remove": remove})

    log = Log()
    events = log.append(
        quota(10_485_760, remove=False, user="a", client_id=None),
        quota(0, remove=True, client_id=None),
        quota(0.1, remove=False, ip="::1"),
    )
    changes = {(e.resource_type, e.resource_name): e.changes for e in events if isinstance(e, ConfigsChanged)}
    assert changes == {
        ("user", "a, client-id <default>"): {"producer_byte_rate": "10485760"},
        ("client-id", ""): {"producer_byte_rate": None},
        ("ip", "::1"): {"producer_byte_rate": "0.1"},
    }


def test_added_and_removed_acls_are_reported_in_readable_form() -> None:
    fields = {
        "id": bytes(16), "type": 2, "name": "orders", "pattern": 3, "principal": "User:a", "host": "*",
        "operation": 3, "permission": 3,
    }  # fmt: skip
    log = Log()
    message = "User:a ALLOW READ on TOPIC LITERAL orders from *"
    assert only(log.append(Record(18, fields)), AclsChanged).added == [message]
    assert only(log.append(Record(19, {"id": bytes(16)})), AclsChanged).removed == [message]
    assert log.append(Record(19, {"id": bytes(16)})) == []


def test_records_in_a_metadata_transaction_are_applied_when_it_ends_and_discarded_if_it_aborts() -> None:
    log = Log()
    assert log.append(Record(23, {}), topic()) == []
    assert log.append(partition()) == []
    event = only(log.append(Record(24, {})), TopicsReplaced)
    assert (event.topics[0].name, event.stamp.batch) == ("orders", 3)
    log.append(Record(23, {}), Record(9, {"topic": ORDERS}))
    assert log.append(Record(25, {"reason": "no"})) == []
    assert only(log.append(change(isr=[1])), TopicsReplaced).topics[0].name == "orders"


def test_metadata_image_is_marked_inexact_after_a_partition_record_of_an_unknown_version() -> None:
    log = Log()
    log.raw(batch_bytes([b"\x01\x63\x00\x00", b"\x01\x63\x00\x00"], log.next), 2)
    assert log.image.state.unreadable == {(99, 0): 2}
    assert log.image.state.is_exact
    log.raw(batch_bytes([b"\x01\x03\x09" + bytes(20)], log.next))
    assert log.image.state.unreadable[3, 9] == 1
    assert not log.image.state.is_exact


def test_metadata_records_for_unknown_topics_are_counted_but_emit_no_events() -> None:
    log = Log()
    assert log.append(change(), Record(9, {"topic": ORDERS})) == []
    assert log.image.state.topics.strays == 2


def test_newer_metadata_snapshot_emits_events_only_for_what_changed() -> None:
    older = Log()
    older.append(topic(), partition(), topic("gone", OTHER), partition(topic_id=OTHER), broker(1))
    older.append(topic("same", b"s" * 16), partition(topic_id=b"s" * 16))
    image = MetadataImage()
    records = [
        Record(12, {"name": "metadata.version", "level": 33}), broker(1), topic(), partition(isr=[1]),
        topic("same", b"s" * 16), partition(topic_id=b"s" * 16), config(2, "orders", "retention.ms", "5"),
    ]  # fmt: skip
    for batch in iter_log_batches(batch_of(records)):
        run_steps_sync(image.load_batch(batch))
    events = run_steps_sync(image.events_since(older.image, Stamp(SourceName.METADATA_LOG, 1.0)))
    event = only(events, TopicsReplaced)
    assert ([state.name for state in event.topics], event.removed) == (["orders"], ["gone"])
    assert only(events, ConfigsChanged).changes == {"retention.ms": "5"}
    assert only(events, FeaturesChanged).levels == {"metadata.version": 33}
