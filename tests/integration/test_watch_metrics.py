"""The metrics of a real cluster, as served and as stored by Prometheus, compared with Kafka's own tools."""

import re
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.recordings.directories.files import list_recordings
from ktui.adapters.recordings.directories.locations import cluster_directory
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.launch import Runtime, java_command, server_environment
from ktui.adapters.sandbox.locked_jars import release_name
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.integration.offset_commits import commit
from tests.integration.offset_tool import WITH_TOOL
from tests.integration.real import Real
from tests.support.clients.independent import retry_transient, wait_until
from tests.support.clients.readers import KINDS, MemberBehaviour
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.prometheus import Prometheus, prometheus, promtool_complaints
from tests.support.programs.watch_process import WatchProcess, fetch

pytestmark = pytest.mark.integration

RATE: Final = 50
ODD: Final = 'a "b" \\c ü'
ADVICE: Final = re.compile(r'kafka_consumergroup_(lag|current_offset)_sum .* should not have "_sum" suffix')
"""The promtool complaints that are accepted, because existing dashboards use these names."""
Values = Mapping[tuple[str, ...], float]


def delete_group(cluster: Sandbox, name: str) -> None:
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
    retry_transient(lambda: admin.delete_consumer_groups([name])[name].result(SERVER_PATIENCE_S))


@contextmanager
def watching(cluster: Sandbox, home: Path, *words: str) -> Iterator[WatchProcess]:
    with WatchProcess(home, "-b", cluster.bootstrap_servers, *words) as watch:
        yield watch
        assert watch.end(signal.SIGTERM) == 128 + signal.SIGTERM
        assert "Traceback" not in watch.printed


def test_offset_and_lag_metrics_of_a_topic_are_exported_until_the_topic_is_deleted(
    cluster: Sandbox, tmp_path: Path
) -> None:
    with UnhealthyGroups(cluster.bootstrap_servers) as groups:
        name = groups.topic(2)
        groups.fill(name, {0: 20, 1: 5})
        commit(cluster, name, name, {0: 8, 1: 5})
        began = time.time()
        wanted = {
            "ktui_up": 1,
            f'kafka_topic_partition_current_offset{{topic="{name}",partition="0"}}': 20,
            f'kafka_consumergroup_lag_sum{{consumergroup="{name}",topic="{name}"}}': 12,
        }
        with watching(cluster, tmp_path, "--record", str(tmp_path / "recordings")) as watch:
            watch.wait_for({**wanted, f'kafka_consumergroup_members{{consumergroup="{name}"}}': 0})
            Real.of(cluster, tmp_path).client.delete(name)
            watch.wait_for({f'kafka_topic_partitions{{topic="{name}"}}': None})
            assert f'topic="{name}"' not in fetch(watch.port, "/metrics")
            watch.wait_for({'ktui_write_fails{what="recording"}': 0})
    files = list_recordings(
        cluster_directory(tmp_path / "recordings", cluster.bootstrap_servers.partition(",")[0])
    )
    assert Recording(files[0].path).ends_at > began


class KafkasTools:
    """Runs Kafka's tools, and keys their output by the labels of the metrics."""

    def __init__(self, cluster: Sandbox) -> None:
        self._servers = cluster.bootstrap_servers
        self._runtime = Runtime(
            find_java(), SandboxMode.ZOOKEEPER, class_path(release_name(WITH_TOOL), lambda _: None)
        )

    def _run(self, main: str, *words: str) -> str:
        command = [
            *java_command(self._runtime, "-Xmx128m"),
            main,
            "--bootstrap-server",
            self._servers,
            *words,
        ]
        return subprocess.run(
            command,
            env={**server_environment(), "LC_ALL": "C.UTF-8"},
            capture_output=True,
            text=True,
            timeout=2 * SERVER_PATIENCE_S,
            check=True,
        ).stdout

    def offsets(self, topics: str, when: str) -> Values:
        output = self._run("kafka.tools.GetOffsetShell", "--topic", topics, "--time", when)
        return {
            (topic, index): int(at) for topic, index, at in re.findall(r"(?m)^(\S+):(\d+):(\d+)$", output)
        }

    def groups(self, *names: str) -> tuple[Values, Values]:
        """Committed offsets and lag."""
        output = self._run(
            "kafka.admin.ConsumerGroupCommand",
            "--describe",
            f"--timeout={SERVER_PATIENCE_S * 1000:.0f}",
            *(f"--group={name}" for name in names),
        )
        rows = re.findall(r"(?m)^(\S.*?) +(group-\w+) +(\d+) +(\d+) +\d+ +(\d+) ", output)
        return {row[:3]: int(row[3]) for row in rows}, {row[:3]: int(row[4]) for row in rows}

    def partitions(self, topics: str) -> Mapping[str, Values]:
        """Return the partition values, keyed by the suffix of the metric's name."""
        output = self._run("kafka.admin.TopicCommand", "--describe", "--topic", topics)
        found = re.findall(
            r"Topic: (\S+)\s+Partition: (\d+)\s+Leader: (\d+)\s+Replicas: (\S+)\s+Isr: (\S+)", output
        )
        rows = {row[:2]: (row[2], row[3].split(","), row[4].split(",")) for row in found}
        return {
            "leader": {key: int(leader) for key, (leader, _, _) in rows.items()},
            "replicas": {key: len(held) for key, (_, held, _) in rows.items()},
            "in_sync_replica": {key: len(isr) for key, (_, _, isr) in rows.items()},
            "leader_is_preferred": {key: leader == held[0] for key, (leader, held, _) in rows.items()},
            "under_replicated_partition": {key: len(isr) < len(held) for key, (_, held, isr) in rows.items()},
        }


def wait_for_values(server: Prometheus, query: str, by: str, wanted: object) -> None:
    try:
        wait_until(lambda: server.values(query, *by.split()) == wanted, SERVER_PATIENCE_S, query)
    except AssertionError:
        assert server.values(query, *by.split()) == wanted, query


def check_partition_metrics(server: Prometheus, tools: KafkasTools, topics: str, count: int) -> None:
    for name, wanted in tools.partitions(topics).items():
        assert len(wanted) == count
        wait_for_values(
            server, f'kafka_topic_partition_{name}{{topic=~"{topics}"}}', "topic partition", wanted
        )


def check_offset_metrics(server: Prometheus, tools: KafkasTools, read: str, left: str) -> None:
    topics = f"{read}|{left}"
    of = f'{{topic=~"{topics}"}}'
    for when, old, new in (("latest", "current", "latest"), ("earliest", "oldest", "earliest")):
        wanted = tools.offsets(topics, when)
        assert len(wanted) == 4
        wait_for_values(server, f"kafka_topic_partition_{old}_offset{of}", "topic partition", wanted)
        wait_for_values(server, f"kafka_partition_{new}_offset{of}", "topic partition", wanted)
    offsets, lags = tools.groups(read, left, ODD)
    assert (len(lags), sum(lags.values())) == (5, 13 + 11_996 + 7)
    for old, new, wanted in (("current_offset", "offset", offsets), ("lag", "lag", lags)):
        wait_for_values(server, f"kafka_consumergroup_{old}{of}", "consumergroup topic partition", wanted)
        wait_for_values(server, f"kafka_consumergroup_group_{new}{of}", "group topic partition", wanted)


def check_dashboard_queries(server: Prometheus, port: int, read: str, left: str, busy: str) -> None:
    of = f'{{topic=~"{read}|{left}"}}'
    groups = f'{{group=~"{read}|{left}"}}'
    for label, value in (("job", "ktui"), ("instance", f"127.0.0.1:{port}")):
        assert server.request(
            f"label/{label}/values", **{"match[]": "kafka_consumergroup_current_offset"}
        ) == [value]
    sums = {(read, read): 13, (left, left): 11_996, (ODD, read): 7}
    rate = f'sum(rate(kafka_topic_partition_current_offset{{topic="{busy}"}}[1m])) by (topic)'
    for query, by, wanted in (
        (f"sum(kafka_consumergroup_lag{of}) by (consumergroup, topic)", "consumergroup topic", sums),
        (f"kafka_consumergroup_lag_sum{of}", "consumergroup topic", sums),
        (f"kafka_consumergroup_group_topic_sum_lag{of}", "group topic", sums),
        (f"kafka_consumergroup_lag{of} > 1000", "consumergroup partition", {(left, "0"): 11_996}),
        (f"sum(kafka_consumergroup_lag{of}) by (consumergroup) > 10000", "consumergroup", {(left,): 11_996}),
        (
            f'kafka_consumergroup_members{{consumergroup=~"{read}|{left}"}}',
            "consumergroup",
            {(read,): 1, (left,): 0},
        ),
        (f"kafka_consumergroup_group_messages_lost{of} > 0", "group", {(left,): 96}),
        (f"kafka_consumergroup_group_lag_retention_ratio{of} > 80", "group", {(left,): 100.8}),
        (f"count(kafka_consumergroup_group_max_lag_seconds{groups} > 1 < 1000)", "", {(): 2}),
        (f"sum(kafka_topic_partitions{of})", "", {(): 4}),
        ("kafka_brokers", "", {(): 3}),
        ("up", "", {(): 1}),
        ("ALERTS", "alertname", {}),
        (rate, "topic", {(busy,): pytest.approx(RATE, rel=0.1)}),
    ):
        wait_for_values(server, query, by, wanted)
    assert server.values('count({job="ktui"}) - count({job="ktui"} > -Inf)') == {(): 0}, "NaN"


@pytest.mark.extended
@pytest.mark.kraft
def test_metrics_scraped_by_prometheus_match_the_output_of_the_kafka_command_line_tools(
    healed: Sandbox, tmp_path: Path, report: Report
) -> None:
    tools = KafkasTools(healed)
    admin = AdminClient({"bootstrap.servers": healed.bootstrap_servers})
    with (
        UnhealthyGroups(healed.bootstrap_servers) as groups,
        watching(healed, tmp_path) as watch,
        prometheus(tmp_path / "prometheus", watch.port) as server,
    ):
        read = groups.topic(assignment=[[1, 2, 3], [3, 1, 2]], settings={"min.insync.replicas": "2"})
        left = groups.topic(assignment=[[2, 1], [1, 2]])
        busy = groups.topic(assignment=[[1]])
        groups.write(busy, {0: RATE})
        groups.fill(read, {0: 20})
        groups.fill(left, {0: 12_000, 1: 3})
        groups.join(KINDS[1], read, MemberBehaviour(stuck_at=(1, 7)))
        groups.wait_for(read, 20)
        groups.fill(read, {1: 20})
        wait_until(
            lambda: [groups.committed(read, n) for n in (0, 1)] == [20, 7], SERVER_PATIENCE_S, "it stands"
        )
        commit(healed, left, left, {0: 4, 1: 3})
        commit(healed, ODD, read, {0: 13})
        for done in admin.delete_records([TopicPartition(left, 0, 100)]).values():
            done.result(SERVER_PATIENCE_S)
        check_partition_metrics(server, tools, f"{read}|{left}", 4)
        check_offset_metrics(server, tools, read, left)
        check_dashboard_queries(server, watch.port, read, left, busy)
        assert [
            line for line in promtool_complaints(fetch(watch.port, "/metrics")) if not ADVICE.match(line)
        ] == []

        delete_group(healed, ODD)
        took_s = wait_until(
            lambda: " ü" not in fetch(watch.port, "/metrics"), SERVER_PATIENCE_S, "the group is gone"
        )
        report("a deleted group is gone from the metrics", f"{took_s:.1f} s")
        healed.inject_fault(FaultAction.HANG, "broker-3")
        wait_for_values(server, "ktui_problem{kind='broker-missing'}", "key", {("broker-missing:3",): 1})
        wait_for_values(server, "kafka_brokers", "", {(): 2})
        at_min = {(read, "0"): 1, (read, "1"): 1}
        wait_for_values(
            server, f'kafka_cluster_partition_atminisr{{topic="{read}"}}', "topic partition", at_min
        )
        check_partition_metrics(server, tools, read, 2)
        wait_for_values(server, "min_over_time(up[30s])", "", {(): 1})
        (slowest_s,) = server.values("max_over_time(scrape_duration_seconds[10m])").values()
        report("the slowest answer to Prometheus, also while a broker hangs", f"{slowest_s:.3f} s")
        healed.up()
