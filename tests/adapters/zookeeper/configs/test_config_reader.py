"""The source of topic configs in each situation, with stub brokers and a ZooKeeper server that can fail."""

import asyncio
import random
from unittest.mock import Mock

import pytest

from ktui.adapters.brokers.safe_to_stop.probes import StopProbes
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking.persistence import has_persistent_state
from ktui.adapters.client.connections.blocking.policy import (
    DeniedByPolicyError,
    Purpose,
    Reach,
    Role,
    sending_as,
)
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.zookeeper.configs import access, reader
from ktui.adapters.zookeeper.configs.discovery import discovered_ensemble
from ktui.adapters.zookeeper.configs.stored import StoredDocument
from ktui.adapters.zookeeper.connection.wire import GET_CHILDREN
from tests.adapters.client.connections.blocking.guard_helpers import CLUSTER_ID
from tests.adapters.zookeeper.configs.lab import (
    FROM_BROKER,
    FROM_ZNODES,
    MIN_ISR,
    WITHHELD,
    inject,
    min_isr,
)
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.team import age_files


@pytest.mark.slow
@pytest.mark.parametrize("role", Role)
async def test_every_process_follows_the_znodes_and_defaults_without_credentials(lab, role, tmp_path):
    (credentials := tmp_path / "zk.properties").write_text("zookeeper.auth=digest:admin:secret")
    lab.configs["zookeeper.connect"] += f",{closed_port()}"
    async with lab.process(role, zk_config=str(credentials)) as lookup:
        assert await min_isr(lookup) == FROM_ZNODES
        lab.configs[MIN_ISR] = "3"
        assert await min_isr(lookup) == 3
        lab.zookeeper.tree.put("/config/topics/orders", {"version": 1, "config": {MIN_ISR: "4"}})
        lab.zookeeper.drop()
        assert await min_isr(lookup) == 4
    assert (lab.blocking_requests, lab.zookeeper.auth) == (0, [])


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["refused", "hung", "no quorum"])
async def test_new_consoles_and_status_ask_no_broker_while_zookeeper_seems_down(
    lab, fault, monkeypatch, tmp_path
):
    inject(fault, lab, monkeypatch)
    has_persistent_state()

    assert [await lab.run(role) for role in (Role.CONSOLE, Role.STATUS, Role.WATCH)] == [WITHHELD] * 3
    assert lab.blocking_requests == 0
    assert await lab.run(Role.STATUS, configs_from_brokers=True) == FROM_BROKER
    age_files(tmp_path, hours=1)
    assert await lab.run(Role.WATCH) == (WITHHELD if fault == "no quorum" else FROM_BROKER)


@pytest.mark.slow
@pytest.mark.parametrize("role", Role)
@pytest.mark.parametrize("fault", ["refused", "hung", "no quorum"])
async def test_no_role_asks_a_broker_once_a_readable_ensemble_has_failed(lab, fault, role, monkeypatch):
    await lab.run(Role.COMMAND)
    inject(fault, lab, monkeypatch)

    assert await lab.run(role) == WITHHELD
    assert lab.blocking_requests == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("role", "purpose"),
    [(Role.COMMAND, Purpose.AUTOMATIC), (Role.COMMAND, Purpose.ESSENTIAL), (Role.CONSOLE, Purpose.ESSENTIAL)],
)
async def test_command_or_plan_reads_from_a_broker_without_a_quorum_only_if_the_user_insists(
    lab, monkeypatch, role, purpose
):
    async def config_get(**options):
        async with lab.process(role, **options) as lookup:
            with sending_as(purpose):
                await KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S).topic_configs("orders")

    inject("no quorum", lab, monkeypatch)

    assert await lab.run(Role.COMMAND) == WITHHELD
    with pytest.raises(DeniedByPolicyError, match=r"no quorum.*--configs-from-brokers"):
        await config_get()
    assert lab.blocking_requests == 0
    await config_get(configs_from_brokers=True)
    assert lab.blocking_requests == 1


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["refused", "hung", "no quorum"])
async def test_stop_probe_asks_no_broker_once_a_readable_ensemble_has_failed(lab, fault, monkeypatch):
    await lab.run(Role.COMMAND)
    inject(fault, lab, monkeypatch)
    async with lab.process(Role.COMMAND) as lookup:
        lookup.pool.learn(lab.cluster.addresses)
        probes = StopProbes(lookup.pool, timeout_s=PROCESS_PATIENCE_S)
        (block,) = await probes._check_without_source(1, Mock(topics=()), ["orders"])

    assert ("has no quorum" if fault == "no quorum" else "seems down") in block.detail
    assert lab.blocking_requests == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault", ["firewall", "other cluster", "hidden znode", "denied", "off", "sasl", "tls", "tls only"]
)
async def test_console_asks_a_broker_only_on_request_if_zookeeper_is_out_of_reach(lab, fault, monkeypatch):
    inject(fault, lab, monkeypatch)

    assert await lab.run(Role.STATUS) == WITHHELD
    assert await lab.run(Role.CONSOLE) == WITHHELD
    assert [await lab.request(), await lab.run(Role.CONSOLE)] == [FROM_BROKER, FROM_BROKER]
    assert lab.blocking_requests == 1
    assert fault != "off" or not lab.zookeeper.connections


@pytest.mark.slow
async def test_refusing_ensemble_counts_as_out_of_reach_once_a_broker_has_read_from_it(lab, monkeypatch):
    inject("refused", lab, monkeypatch)

    assert [await lab.request(), await lab.run(Role.COMMAND), await lab.request()] == [
        WITHHELD,
        FROM_BROKER,
        FROM_BROKER,
    ]


@pytest.mark.slow
async def test_silent_ensemble_that_an_earlier_run_could_read_is_no_firewall(lab, monkeypatch):
    await lab.run(Role.COMMAND)
    inject("firewall", lab, monkeypatch)

    assert [await lab.run(Role.CONSOLE), await lab.run(Role.COMMAND)] == [WITHHELD, WITHHELD]
    assert await lab.run(Role.WATCH) == WITHHELD


@pytest.mark.slow
async def test_console_keeps_its_last_values_during_an_outage_and_then_recovers(lab, monkeypatch):
    monkeypatch.setitem(access._RETRY_S, Reach.DOWN, 0)
    async with lab.process(Role.CONSOLE) as lookup:
        await min_isr(lookup)
        with monkeypatch.context() as outage:
            inject("no quorum", lab, outage)
            lab.zookeeper.drop()
            lab.configs[MIN_ISR] = "3"
            assert await min_isr(lookup) == FROM_ZNODES
            assert lookup.config_readers.current.suspects_outage
        async with asyncio.timeout(PROCESS_PATIENCE_S):
            while await min_isr(lookup) != 3:  # noqa: ASYNC110
                await asyncio.sleep(0.01)
    assert lab.blocking_requests == 0


@pytest.mark.slow
async def test_processes_with_one_bootstrap_address_each_keep_to_a_random_broker(lab, monkeypatch):
    inject("off", lab, monkeypatch)
    monkeypatch.setattr(random, "shuffle", random.Random(1).shuffle)
    asked = []
    for _ in range(12):
        lab.cluster.received.clear()
        async with lab.process(Role.COMMAND) as lookup:
            await min_isr(lookup)
            await min_isr(lookup)
        asked.append({broker for broker, api in lab.cluster.received if api == ApiKey.DESCRIBE_CONFIGS})

    assert set(map(len, asked)) == {1}
    assert set.union(*asked) == {1, 2, 3}


FORMAT_1 = (
    '{"format": 1, "values": [["min.insync.replicas", "5", "topic", false, false, "int"]], "sets": [[0]], '
    '"topics": {"orders": [0, 1700000000, "01"]}}'
)


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (FORMAT_1, 5),
        (FORMAT_1[:40], WITHHELD),
        (FORMAT_1.replace("[[0]]", "[[9]]"), WITHHELD),
        ("[]", WITHHELD),
    ],
)
async def test_saved_values_open_and_damaged_ones_are_ignored(lab, content, expected, monkeypatch):
    inject("off", lab, monkeypatch)
    stored = StoredDocument(CLUSTER_ID, "configs")
    stored.save()
    stored._path.write_text(content)

    assert await lab.run(Role.CONSOLE) == expected


@pytest.mark.parametrize(
    ("connect", "tls", "host", "expected"),
    [
        ("z1:2181,z2/kafka", "false", "b1", "z1:2181,z2:2181/kafka"),
        ("localhost:2181", "false", "127.0.0.1", "localhost:2181"),
        ("localhost:2181", "false", "b1", "None"),
        ("z1:2182", "true", "b1", "z1:2182"),
        (None, "false", "b1", "None"),
    ],
)
def test_discovery_skips_only_the_loopback_address_of_a_remote_broker(connect, tls, host, expected):
    values = {"zookeeper.connect": connect, "zookeeper.ssl.client.enable": tls}
    configs = {
        key: ConfigValue(key, value, ConfigSource.STATIC, False, True) for key, value in values.items()
    }

    found = discovered_ensemble(configs, [host])
    assert str(None if isinstance(found, str) else found) == expected


@pytest.mark.slow
async def test_recreated_topic_does_not_get_the_saved_values_of_its_predecessor(lab, monkeypatch):
    inject("off", lab, monkeypatch)
    for topic_id, purpose, expected in (
        (b"1", Purpose.REQUESTED, FROM_BROKER),
        (b"1", Purpose.AUTOMATIC, FROM_BROKER),
        (b"2", Purpose.AUTOMATIC, WITHHELD),
    ):
        async with lab.process(Role.CONSOLE) as lookup:
            lookup.config_readers.topic_ids = {"orders": topic_id}
            with sending_as(purpose):
                assert await min_isr(lookup) == expected


@pytest.mark.slow
async def test_source_of_a_clone_never_comes_from_saved_values(lab, monkeypatch):
    await lab.run(Role.CONSOLE)
    inject("refused", lab, monkeypatch)

    assert [await lab.run(Role.CONSOLE), await lab.request()] == [FROM_ZNODES, WITHHELD]


@pytest.mark.slow
async def test_backlog_of_notifications_is_listed_once_until_it_changes(lab):
    def announce(number):
        lab.zookeeper.tree.put(
            f"/config/changes/config_change_{number:010}", {"entity_path": f"topics/{number}"}
        )

    for number in range(600):
        announce(number)
    async with lab.process(Role.WATCH) as lookup:
        await min_isr(lookup)
        lab.zookeeper.opcodes.clear()
        link = lookup.pool.bootstrap_link(Lane.BULK, timeout_s=PROCESS_PATIENCE_S)
        changed_topics = lookup.config_readers.get().changed_topics

        assert sum([len(await changed_topics(link)) for _ in range(4)]) == 600
        assert lab.zookeeper.opcodes.count(GET_CHILDREN) == 1
        announce(600)
        assert await changed_topics(link) == {"600"}


@pytest.mark.slow
async def test_response_at_the_end_of_an_outage_is_not_taken_for_a_firewall(lab, monkeypatch, tmp_path):
    has_persistent_state()
    age_files(tmp_path, hours=1)
    async with lab.process(Role.WATCH) as lookup:
        with monkeypatch.context() as outage:
            inject("refused", lab, outage)
            link = lookup.pool.bootstrap_link(Lane.BULK, timeout_s=PROCESS_PATIENCE_S)
            await link.versions()
            await lookup.config_readers.get().connect(link)
        assert [await min_isr(lookup), await min_isr(lookup)] == [FROM_BROKER, FROM_ZNODES]


@pytest.mark.slow
async def test_requested_read_is_denied_if_the_connected_session_hangs(lab, monkeypatch):
    async with lab.process(Role.CONSOLE) as lookup:
        await min_isr(lookup)
        inject("hung", lab, monkeypatch)
        monkeypatch.setattr(reader, "RESPONSE_TIMEOUT_S", 0.1)
        with sending_as(Purpose.REQUESTED), pytest.raises(DeniedByPolicyError):
            await KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S).topic_configs("orders")


async def test_vendors_override_keeps_its_value_unless_it_is_a_secret(lab):
    overrides = {"remote.storage.enable": "true", "vendor.password": "secret"}
    lab.zookeeper.tree.put("/config/topics/orders", {"version": 1, "config": overrides})
    async with lab.process(Role.COMMAND) as lookup:
        found = await KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S).configs_of_topics(
            ["orders"], [*overrides]
        )

    assert [config.value for config in found["orders"].values()] == ["true", None]


async def test_notification_names_its_topic_once(lab):
    async with lab.process(Role.WATCH) as lookup:
        await min_isr(lookup)
        for number, data in enumerate(
            ({"entity_path": "topics/orders"}, {"entity_path": "users/bob"}, b"damaged")
        ):
            lab.zookeeper.tree.put(f"/config/changes/config_change_{number:010}", data)
        link = lookup.pool.bootstrap_link(Lane.BULK, timeout_s=PROCESS_PATIENCE_S)

        assert [await lookup.config_readers.get().changed_topics(link) for _ in range(2)] == [
            {"orders"},
            set(),
        ]
