"""Two real clusters with crossed addresses: nothing changes the wrong cluster or shows its data.

Broker 1 of cluster A advertises a port forward, which leads to broker 1 of cluster B. Both clusters have the same
topics and groups, so a change that went astray would succeed.
"""

import contextlib
import json
import os
import shlex
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Final

import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AclBindingFilter, AclOperation, AclPermissionType, AdminClient, ResourceType
from confluent_kafka.admin import ResourcePatternType as Pattern

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import HOST, SandboxMode, SandboxSpec
from tests.adapters.changes.examples import EXAMPLES
from tests.adapters.changes.scenarios import DLQ
from tests.integration.keyboard_steps import go, has, submit_form
from tests.integration.single_node import SingleNode, single_node
from tests.support.backups import FORMAT_1
from tests.support.clients.dead_letters import connect_headers
from tests.support.clients.independent import Librdkafka, retry_transient, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.live import target
from tests.support.network.switchable_forward import SwitchableForward
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]

WRONG_CLUSTER: Final = 3
ONLY_IN_B: Final = "only-in-b"
"""The name of a topic and of a group, and the value of every record, in cluster B."""
AUTHORIZERS: Final = {
    SandboxMode.KRAFT: "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    SandboxMode.ZOOKEEPER: "kafka.security.authorizer.AclAuthorizer",
}
ACL: Final = "--allow-principal User:alice --operation Read --topic orders"
CHANGES: Final = {
    "create-topic": "topic create fresh --partitions 1 --replication-factor 1",
    "delete-topic": "topic delete orders --confirm orders",
    "delete-topics": "topic delete orders others --confirm orders --confirm others",
    "restore-topic": f"topic restore {FORMAT_1} --execute",
    "produce": "produce orders",
    "send-back": f"dlq send-back {DLQ} --execute",
    "add-partitions": "topic alter orders --partitions 3",
    "alter-config": "config set retention.ms=5 --topic orders",
    "alter-configs": "config set retention.ms=5 --topic orders --topic others",
    "delete-records": "topic delete-records orders --before-offset 2 --confirm orders",
    "elect-leaders": "partition elect orders:0",
    "reassign": "partition reassign --move orders:0=1 --execute",
    "cancel-reassignment": "partition cancel orders:0",
    "clear-throttle": "partition reassignments --clear-throttle",
    "balance-disks": "partition balance --execute",
    "resume-balance": "partition balance --resume",
    "cancel-balance": "partition balance --cancel",
    "elect-unclean": "partition elect --unclean orders --execute --confirm orders",
    "set-log-level": "broker log-level 1 root WARN",
    "unregister-broker": "broker unregister 9 --confirm 9",
    "add-voter": "quorum add 9 --execute",
    "remove-voter": "quorum remove 1 --execute",
    "finalize-upgrade": "upgrade finalize --release-version 4.4 --execute --confirm 4.4",
    "reset-offsets": "group reset billing --to-earliest --execute",
    "delete-group": "group delete billing --confirm billing",
    "delete-groups": "group delete billing audit --confirm billing --confirm audit",
    "delete-group-offsets": "group delete-offsets billing --topic orders --confirm billing",
    "create-acls": f"acl create {ACL}",
    "delete-acls": f"acl delete {ACL} --confirm User:alice",
    "set-quota": "quota set --user alice --consumer-rate 5M",
    "delete-quota": "quota delete --user alice --confirm alice",
    "set-user": "user set ann --password-command 'echo a-long-password'",
    "delete-user": "user delete ann --confirm ann",
    "abort-transaction": "transaction abort orders --partition 0 --start-offset 0 --confirm orders",
    "fence-producer": "transaction fence payer --confirm payer",
}
"""The command for each operation that changes Kafka itself. A new operation fails the test until it is listed."""
KEEP_UNCHANGED_PARTITIONS: Final = """
from unittest.mock import patch
from ktui.tui.cli import main
with patch("ktui.adapters.changes.operations.reassign._without_unchanged", lambda change, *_: change):
    main()
"""
"""Runs ktui so that it tries to send a reassignment, although a single broker leaves nothing to move."""
KAFKA_OPERATIONS: Final = [
    each.name
    for each in OPERATIONS_BY_NAME.values()
    if not any(w in each.name for w in ("connector", "schema", "compatibility"))
]
NEED_THE_BROKER: Final = (
    "produce", "send-back", "delete-records", "reset-offsets", "delete-group", "delete-groups",
    "delete-group-offsets",
)  # fmt: skip
"""Operations that must be sent to a leader or coordinator, and cannot use the bootstrap connection."""
READS: Final = (
    "status", "status --json --groups", "topic list", "topic describe orders", "topic producers orders",
    "topic keys orders",
    "config get --broker 1", "config get --topic orders", "group list", "group describe billing",
    "group why billing", "group history billing", "partition reassignments", "broker may-stop 1",
    "tail orders --from earliest", "tail orders others --from earliest", f"dlq causes {DLQ}", "acl list",
    "acl check User:alice --topic orders", "user list", "quota list", "upgrade check", "upgrade features",
    "topic review",
)  # fmt: skip


@dataclass(frozen=True)
class Clusters:
    a: SingleNode
    b: Sandbox
    forward: SwitchableForward
    """At the address that A advertises."""
    ids: tuple[str, str]

    @property
    def servers(self) -> str:
        """The real address of A's listener."""
        return f"{HOST}:{self.a.outer_port}"

    def cross(self) -> None:
        self.forward.switch_to(self.b.bootstrap_servers)

    def uncross(self) -> None:
        self.forward.switch_to(self.servers)

    def is_named_in(self, text: str) -> bool:
        return all(part in text for part in (self.a.outer, *self.ids))


def admin_of(servers: str) -> AdminClient:
    return AdminClient({"bootstrap.servers": servers, "log_level": 0})


def fill(servers: str, value: str, *more: str) -> None:
    producer = Producer({"bootstrap.servers": servers})
    for topic in ("orders", "others", DLQ, *more):
        Librdkafka(servers).create(topic, 1, 1)
        for number in range(8):
            headers = connect_headers("orders", 0, number, "DataException", value)
            producer.produce(topic, value.encode(), headers=list(headers))
    assert producer.flush(SERVER_PATIENCE_S) == 0
    Producer({"bootstrap.servers": servers, "transactional.id": "starts-the-coordinator"}).init_transactions(
        SERVER_PATIENCE_S
    )
    for group in ("billing", "audit", *more):
        with contextlib.closing(Consumer({"bootstrap.servers": servers, "group.id": group})) as consumer:
            offsets = [TopicPartition("orders", 0, 3)]
            retry_transient(lambda: consumer.commit(offsets=offsets, asynchronous=False))  # noqa: B023


def contents(servers: str) -> Mapping[str, object]:
    """Read a cluster with librdkafka, which has no request for quotas."""
    admin = admin_of(servers)
    client = Librdkafka(servers)
    topics = sorted(admin.list_topics(timeout=SERVER_PATIENCE_S).topics)
    with contextlib.closing(Consumer({"bootstrap.servers": servers, "group.id": "witness"})) as consumer:
        own = [name for name in topics if not name.startswith("__")]
        ends = [consumer.get_watermark_offsets(TopicPartition(name, 0), SERVER_PATIENCE_S) for name in own]
    offsets = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions("billing")])["billing"].result()
    every_acl = AclBindingFilter(
        ResourceType.ANY, None, Pattern.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY
    )
    return {
        "topics": {name: (len(client.topic(name)), client.settings(name)) for name in topics},
        "offsets": ends,
        "groups": sorted(group.group_id for group in admin.list_consumer_groups().result().valid),
        "committed": [(each.topic, each.offset) for each in offsets.topic_partitions],
        "acls": sorted(map(str, admin.describe_acls(every_acl).result())),
        "users": sorted(admin.describe_user_scram_credentials().result()),
    }


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
    ],
)
def clusters(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Clusters]:
    mode = request.param
    properties = {
        "authorizer.class.name": AUTHORIZERS[mode],
        "super.users": "User:ANONYMOUS",
        "transaction.state.log.replication.factor": "1",
        "transaction.state.log.min.isr": "1",
    }
    with contextlib.ExitStack() as stack:
        b = stack.enter_context(
            running_sandbox(SandboxSpec(mode, tmp_path_factory.mktemp("b"), 1, 1, properties))
        )
        a = stack.enter_context(
            single_node(mode, tmp_path_factory.mktemp("a"), properties, is_outer_elsewhere=True)
        )
        port = int(a.outer.rpartition(":")[2])
        forward = stack.enter_context(SwitchableForward(b.bootstrap_servers, port=port))
        fill(a.inner, "in-a")
        fill(b.bootstrap_servers, ONLY_IN_B, ONLY_IN_B)
        id_a, id_b = (
            admin_of(at).list_topics(timeout=SERVER_PATIENCE_S).cluster_id
            for at in (a.inner, b.bootstrap_servers)
        )
        yield Clusters(a, b, forward, (str(id_a), str(id_b)))


@pytest.fixture
def crossed(clusters: Clusters, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Clusters]:
    """Checks afterwards that B is unchanged, and that no connection carried more than the request for its id."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    b = clusters.b.bootstrap_servers
    before = contents(b)
    clusters.cross()
    clusters.forward.requests.clear()
    yield clusters
    assert contents(b) == before
    for keys in clusters.forward.requests[b]:
        assert [key for key in keys if key != ApiKey.API_VERSIONS] in ([], [ApiKey.METADATA])


def run(command: str, program: Sequence[str] = ()) -> tuple[int, str]:
    words = [*(program or ktui()), *shlex.split(command)]
    done = subprocess.run(
        words, input="record\n", capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=False
    )
    return done.returncode, done.stdout + done.stderr


def is_titled(title: str, lines: list[str]) -> bool:
    return title in lines[2].lower()


def leave_overview(terminal: Terminal) -> None:
    """Open the topics by their key: `go` would take the frames of the wide overview for an open dialog."""
    terminal.press("3")
    terminal.wait_for("others", SERVER_PATIENCE_S)


def audit_log() -> list[dict[str, Any]]:
    path = Path(os.environ["XDG_STATE_HOME"], "ktui", "audit.jsonl")
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


@pytest.mark.parametrize("operation", KAFKA_OPERATIONS)
def test_every_change_is_refused_when_a_broker_address_leads_to_another_cluster(
    crossed: Clusters, operation: str
) -> None:
    program = (sys.executable, "-c", KEEP_UNCHANGED_PARTITIONS) if operation == "reassign" else ()
    code, output = run(f"{CHANGES[operation]} -b {crossed.servers}", program)
    assert code == WRONG_CLUSTER, output
    assert crossed.is_named_in(output)
    if operation == "cancel-reassignment" and crossed.b.zookeeper:
        # It fails while listing the reassignments at the controller, before there is a change to audit.
        assert audit_log() == []
        return
    (line,) = audit_log()
    assert (line["phase"], line["cluster_id"]) == ("refused", crossed.ids[0])
    assert crossed.is_named_in(line["detail"])


def test_expect_cluster_id_option_blocks_a_change_if_an_advertised_address_leads_to_another_cluster(
    crossed: Clusters,
) -> None:
    code, output = run(f"{CHANGES['delete-group']} -b {crossed.servers} --expect-cluster-id={crossed.ids[0]}")
    assert (code, crossed.is_named_in(output)) == (WRONG_CLUSTER, True), output


@pytest.mark.parametrize("command", READS)
def test_no_command_prints_data_from_a_cluster_with_an_unexpected_id(crossed: Clusters, command: str) -> None:
    code, output = run(f"{command} -b {crossed.servers}")
    assert code == WRONG_CLUSTER, output
    assert crossed.is_named_in(output)
    assert ONLY_IN_B not in output


def test_status_and_doctor_fail_if_a_broker_address_leads_to_another_cluster(
    crossed: Clusters, tmp_path: Path
) -> None:
    (tmp_path / "ktui").mkdir(exist_ok=True)
    (tmp_path / "ktui" / "config.toml").write_text(
        f'[profiles.a]\nbootstrap_servers = ["{crossed.servers}"]\n'
    )
    both = f"{crossed.a.inner},{crossed.a.outer}"
    for command in (
        "status --all-profiles",
        "status --all-profiles --json",
        "doctor -p a",
        f"doctor -b {both}",
    ):
        code, output = run(command)
        assert (code, crossed.is_named_in(output)) == (2, True), output


def test_commands_fail_if_the_metadata_source_and_the_brokers_belong_to_different_clusters(
    crossed: Clusters,
) -> None:
    b = crossed.b
    option = (
        f"-z {b.zookeeper}" if b.zookeeper else f"--live-log --bootstrap-controller {b.bootstrap_controllers}"
    )
    for command in ("status", "topic list", "doctor", CHANGES["delete-topic"]):
        code, output = run(f"{command} -b {crossed.a.inner} {option}")
        assert code in (2, WRONG_CLUSTER), output
        assert all(cluster_id in output for cluster_id in crossed.ids), output
        assert ONLY_IN_B not in output
    with Terminal(ktui("-b", crossed.a.inner, *option.split()), columns=200, keeps_bytes=True) as terminal:
        terminal.wait_for(has(crossed.ids[1]), SERVER_PATIENCE_S)
        leave_overview(terminal)
    assert ONLY_IN_B.encode() not in terminal.raw


def test_console_shows_a_cluster_id_mismatch_and_refuses_changes(crossed: Clusters) -> None:
    with Terminal(ktui("-b", crossed.servers), columns=200, rows=45, keeps_bytes=True) as terminal:
        terminal.wait_for(has(f"wrong cluster at {crossed.a.outer}", *crossed.ids), SERVER_PATIENCE_S)
        leave_overview(terminal)
        for screen in ("brokers", "topics", "groups", "acls", "users", "quotas"):
            go(terminal, screen, partial(is_titled, screen))
        for change in ("delete orders", "delete-group billing"):
            go(terminal, change, has("(refused)", "Nothing was sent"))
            terminal.press("escape")
        go(terminal, "tail orders", has("ended", f"▲ {crossed.a.outer} (advertised by broker 1)"))
    assert ONLY_IN_B.encode() not in terminal.raw
    assert [line["phase"] for line in audit_log()] == ["refused", "refused"]


def test_console_refuses_to_produce_a_record_or_create_a_topic_on_a_cluster_id_mismatch(
    crossed: Clusters,
) -> None:
    with Terminal(ktui("-b", crossed.servers, "--topic", "orders"), columns=200, rows=45) as terminal:
        terminal.wait_for(has("[partitions]", f"wrong cluster at {crossed.a.outer}"), SERVER_PATIENCE_S)
        terminal.press("P")
        submit_form(terminal, "Produce a record", "k")
        wait_until(lambda: len(audit_log()) == 1, SERVER_PATIENCE_S, "the refusal of the record")
    with Terminal(ktui("-b", crossed.servers), columns=200, rows=45) as terminal:
        terminal.wait_for(f"wrong cluster at {crossed.a.outer}", SERVER_PATIENCE_S)
        leave_overview(terminal)
        terminal.press("n")
        submit_form(terminal, "Create a topic", *"fresh")
        terminal.wait_for("fresh was not created", SERVER_PATIENCE_S)
    assert [(line["operation"], line["phase"]) for line in audit_log()] == [
        ("produce", "refused"),
        ("create-topic", "refused"),
    ]


def test_console_refuses_changes_after_its_port_forward_is_redirected_to_another_cluster(
    crossed: Clusters,
) -> None:
    crossed.uncross()
    with Terminal(ktui("-b", crossed.a.outer), columns=200, rows=45, keeps_bytes=True) as terminal:
        terminal.wait_for("live", SERVER_PATIENCE_S)
        leave_overview(terminal)
        crossed.cross()
        terminal.wait_for(has(f"{crossed.a.outer} belongs to cluster {crossed.ids[1]}"), SERVER_PATIENCE_S)
        go(terminal, "delete orders", has("(refused)", "Nothing was sent"))
        terminal.press("escape")
        crossed.uncross()
        terminal.wait_gone(crossed.ids[1], SERVER_PATIENCE_S)
    assert ONLY_IN_B.encode() not in terminal.raw


async def test_changes_are_refused_when_an_address_leads_to_another_cluster_after_planning(
    crossed: Clusters, tmp_path: Path
) -> None:
    """Only the connections protect B: this operator checks no addresses in advance. It changes A, so it runs last."""
    crossed.uncross()
    of = replace(target(crossed.servers), timeout_s=5)
    paths = ChangePaths(tmp_path / "ktui/audit.jsonl", tmp_path)
    async with open_cluster(of) as cluster:
        snapshot = await cluster.snapshot()
        admin = BrokerAdmin(cluster.pool, timeout_s=of.timeout_s)
        operator = ChangeExecutor(admin, of, paths=paths, patience=WaitPolicy(1), snapshot=lambda: snapshot)
        plans: dict[str, ChangePlan] = {}
        for name in dict.fromkeys((*NEED_THE_BROKER, *reversed(KAFKA_OPERATIONS))):
            if name in (
                "resume-balance",
                "cancel-balance",
            ):  # Their saved run belongs to a simulated cluster.
                continue
            with contextlib.suppress(AdapterError):  # Some examples need more than one broker.
                plans[name] = await operator.plan(EXAMPLES[name].change)
        assert plans.keys() >= {*NEED_THE_BROKER, "create-acls", "set-quota", "set-user", "delete-topic"}
        crossed.cross()
        errors: dict[str, str] = {}
        for name, plan in plans.items():
            try:
                await operator.apply(plan, typed=plan.confirmation.expected)
            except AdapterError as error:
                errors[name] = str(error)
    results = {line["operation"]: line for line in audit_log()}
    for name in NEED_THE_BROKER:
        assert crossed.is_named_in(errors[name]), errors
        assert results[name]["outcome"] in ("not sent", "refused by a guard"), results
        assert crossed.is_named_in(results[name]["detail"])
