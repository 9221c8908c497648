"""The metrics of a cluster state, and how they are served."""

import asyncio
import errno
import gzip
import http.client
import math
import random
import socket
import zlib
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.groups.log_offsets import LeaderRanges
from ktui.adapters.groups.model import GroupDetail, GroupType
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watch.metrics.exporter import MetricsExporter, _build_page
from ktui.adapters.watch.metrics.gzip_pieces import compress_piece, join_as_gzip
from ktui.adapters.watch.metrics.server import MetricsServer
from ktui.adapters.watch.metrics.text import MetricsPage, compress_page, response_pieces
from ktui.adapters.watch.watcher import WatcherHealth
from ktui.tui.cli.watch.runner import parse_listen_address
from tests.support.clusters.stubs import StubPool
from tests.support.programs.watch_process import HOST, samples
from tests.tui.builders import NOW, kraft, partition, topic
from tests.tui.group_builders import READER, detail, listed, part, view

ORDERS = topic("orders", [partition(0, (1, 2, 3)), partition(1, (2, 3, 1), (3, 1))])
CLUSTER = kraft([ORDERS, topic("old", [partition(0, (2,), ())])])
RANGES = LeaderRanges(
    {("orders", 0): (100, 0), ("orders", 1): (50, 0)}, {("orders", 0): 20, ("orders", 1): 0}
)
BILLING = detail("billing", part(0, 60, 100, behind_s=12.34), part(1, 50, 50))
OF_BILLING = 'consumergroup="billing",topic="orders"'
NAMED = 'cluster_name="c",group="billing"'


def page(
    *groups: GroupDetail,
    each: bool = True,
    of: ClusterSnapshot = CLUSTER,
    kind: GroupType = GroupType.CLASSIC,
) -> MetricsPage:
    known = view(*(listed(one.name, type=kind) for one in groups), details={one.name: one for one in groups})
    return _build_page(
        ClusterState(of, groups=known), RANGES, NOW - 1, set() if each else {"topics", "groups"}
    )


def text_of(**pages: MetricsPage) -> str:
    pieces = response_pieces([compress_page(one, name) for name, one in pages.items()])
    return b"".join(piece.text() for piece in pieces).decode()


def read(one: MetricsPage) -> Mapping[str, float]:
    return samples(text_of(c=one))


def test_partition_metrics_use_kafka_exporter_names() -> None:
    found = read(page())
    second = '{topic="orders",partition="1"}'
    assert {series.removesuffix(second): value for series, value in found.items() if second in series} == {
        "kafka_topic_partition_current_offset": 50,
        "kafka_topic_partition_oldest_offset": 0,
        "kafka_topic_partition_leader": 3,
        "kafka_topic_partition_replicas": 3,
        "kafka_topic_partition_in_sync_replica": 2,
        "kafka_topic_partition_leader_is_preferred": 0,
        "kafka_topic_partition_under_replicated_partition": 1,
        "kafka_cluster_partition_underminisr": 0,
        "kafka_cluster_partition_atminisr": 1,
        "ktui_partition_offline": 0,
    }
    assert (found["kafka_brokers"], found['kafka_broker_info{address="10.0.0.11:9092",id="1"}']) == (3, 1)
    assert found['kafka_topic_partition_leader{topic="old",partition="0"}'] == -1
    assert 'kafka_topic_partition_current_offset{topic="old",partition="0"}' not in found


def test_lag_is_exported_in_records_and_seconds() -> None:
    found = read(page(BILLING))
    first = f'{NAMED},topic="orders",partition="0"'
    owned = f'{first},member_host="10.0.0.7",consumer_id="m-1",client_id="billing-1"'
    wanted = {
        f'kafka_consumergroup_lag{{{OF_BILLING},partition="0"}}': 40,
        f"kafka_consumergroup_lag_sum{{{OF_BILLING}}}": 40,
        f"kafka_consumergroup_current_offset_sum{{{OF_BILLING}}}": 110,
        'kafka_consumergroup_members{consumergroup="billing"}': 1,
        f"kafka_consumergroup_group_lag_seconds{{{owned}}}": 12.3,
        f"kafka_consumergroup_group_max_lag_seconds{{{NAMED}}}": 12.3,
        f"kafka_consumergroup_group_retention_margin{{{first}}}": 40,
        f"kafka_consumergroup_group_lag_retention_ratio{{{first}}}": 50,
    }
    assert {series: found.get(series) for series in wanted} == wanted


def test_metrics_keep_their_names_when_partitions_are_summed_per_topic() -> None:
    found = read(page(BILLING, each=False))
    assert found[f"kafka_consumergroup_lag{{{OF_BILLING}}}"] == 40
    assert found['kafka_topic_partition_current_offset{topic="orders"}'] == 150
    assert found['kafka_topic_partition_under_replicated_partition{topic="orders"}'] == 1
    assert not [series for series in found if "partition=" in series or "partition_leader{" in series]


def test_per_topic_replication_metrics_use_the_values_of_the_least_healthy_partition() -> None:
    partitions = [partition(0, (1, 2), (2,)), *(partition(index, (1, 2, 3)) for index in range(1, 12))]
    found = read(page(each=False, of=kraft([topic("orders", partitions)])))
    names = ("in_sync_replica", "replicas", "leader_is_preferred")
    assert [found[f'kafka_topic_partition_{name}{{topic="orders"}}'] for name in names] == [1, 2, 0]


def test_total_lag_metrics_are_omitted_if_the_lag_of_one_partition_is_unknown() -> None:
    found = read(page(detail("billing", part(0, 60, 100), part(1, 50, None))))
    assert [series for series in found if series.startswith("kafka_consumergroup_lag")] == [
        f'kafka_consumergroup_lag{{{OF_BILLING},partition="0"}}'
    ]
    assert not [series for series in found if "sum_lag" in series or "lag_seconds" in series]


def test_partition_without_a_commit_exports_offset_and_lag_as_minus_one_and_adds_no_total_lag() -> None:
    new = detail("billing", part(0, 60, 100), part(1, None, 50))
    found = read(page(new))
    assert [series for series, value in found.items() if value == -1 and "billing" in series] == [
        f'kafka_consumergroup_{name}{{{OF_BILLING},partition="1"}}' for name in ("current_offset", "lag")
    ]
    assert read(page(new, each=False))[f"kafka_consumergroup_lag{{{OF_BILLING}}}"] == 40


def test_an_unsubscribed_topic_does_not_count_toward_group_time_lag() -> None:
    left = part(0, 0, 900, topic="old", member=None, behind_s=9e6)
    found = read(page(detail("billing", left, *(BILLING.partitions or ()), members=(READER,))))
    assert found[f"kafka_consumergroup_group_max_lag_seconds{{{NAMED}}}"] == 12.3
    assert found['kafka_consumergroup_lag_sum{consumergroup="billing",topic="old"}'] == 900
    assert (
        read(page(detail("billing", left, members=())))[f"kafka_consumergroup_group_sum_lag{{{NAMED}}}"]
        == 900
    )


def test_exported_share_group_lag_comes_from_the_coordinator() -> None:
    found = read(page(detail("billing", part(0, 60, 100, lag=7)), kind=GroupType.SHARE))
    assert found[f"kafka_consumergroup_lag_sum{{{OF_BILLING}}}"] == 7


def test_deleted_topics_and_stale_groups_are_not_exported() -> None:
    assert not [series for series in read(page(BILLING, of=kraft([]))) if "orders" in series]
    assert not [series for series in read(page(replace(BILLING, read_at=NOW - 2))) if "billing" in series]


def test_quotes_and_newlines_in_group_names_are_escaped_in_metric_labels() -> None:
    one = page(replace(BILLING, name='a"\\\nkafka_consumergroup_members{'))
    text = text_of(c=one, d=one)
    lines = [line for line in text.splitlines() if not line.startswith("#")]
    assert len(lines) == len(samples(text)) == 2 * len(read(one))
    assert {line.count("cluster_name=") for line in lines} == {1}
    assert r'members{cluster_name="d",consumergroup="a\"\\\nkafka_consumergroup_members{"} 1' in text
    assert text.count("# TYPE kafka_brokers gauge\n") == 1


@pytest.fixture
def port() -> Iterator[int]:
    first = compress_page(page(), "prod eu")
    second = compress_page(page(BILLING), "test")
    with MetricsServer(Address(HOST, 0), {"prod eu": lambda: first, "test": lambda: second}) as server:
        server.start()
        yield server.server_address[1]
        server.shutdown()


def get(port: int, path: str, **headers: str) -> tuple[int, bytes]:
    with closing(http.client.HTTPConnection(HOST, port)) as connection:
        connection.request(
            "GET", path, headers={name.replace("_", "-"): text for name, text in headers.items()}
        )
        response = connection.getresponse()
        return response.status, response.read()


@pytest.mark.slow
def test_metrics_are_served_even_while_another_client_holds_an_idle_connection(port: int) -> None:
    with closing(http.client.HTTPConnection(HOST, port)) as silent:
        silent.connect()
        assert b'\nkafka_brokers{cluster_name="prod eu"} 3\n' in get(port, "/metrics")[1]
        assert b"\nkafka_brokers 3\n" in get(port, "/metrics/prod%20eu")[1]
        assert gzip.decompress(get(port, "/metrics", Accept_Encoding="gzip")[1]) == get(port, "/metrics")[1]
        assert get(port, "/metrics/x") == (
            404,
            b"ktui watch serves:\n/metrics\n/metrics/prod%20eu\n/metrics/test\n",
        )


@pytest.mark.slow
def test_stalled_clients_give_way_to_a_scrape(port: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ktui.adapters.watch.metrics.server.MAX_CONNECTIONS", 2)
    monkeypatch.setattr("ktui.adapters.watch.metrics.server._STALLED_S", 0.05)
    with ExitStack() as stack:
        first, *_ = [stack.enter_context(socket.create_connection((HOST, port))) for _ in range(3)]
        assert get(port, "/metrics")[0] == 200
        assert first.recv(1) == b""


@pytest.mark.slow
def test_gzip_scrape_is_served_from_a_precompressed_page(port: int, monkeypatch: pytest.MonkeyPatch) -> None:
    plain = get(port, "/metrics")[1]
    monkeypatch.delattr(zlib, "compressobj")
    assert gzip.decompress(get(port, "/metrics", Accept_Encoding="gzip")[1]) == plain
    assert read(WatcherHealth().page())["ktui_up"] == 0  # these are packed at each request


@pytest.mark.parametrize("sizes", [(), (0,), (1, 0, 255, 256), (70_001, 3, 4_096, 4_097)])
def test_separately_compressed_chunks_join_into_one_valid_gzip_stream(sizes: tuple[int, ...]) -> None:
    texts = list(map(random.Random(1).randbytes, sizes))
    reader = zlib.decompressobj(16 + zlib.MAX_WBITS)
    assert reader.decompress(join_as_gzip(list(map(compress_piece, texts)))) == b"".join(texts)
    assert (reader.eof, reader.unused_data) == (True, b"")


async def test_old_metrics_page_is_discarded_if_rendering_a_new_one_fails(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    exporter = MetricsExporter(make_cluster(ConnectionConfig(bootstrap_servers=(Address(HOST, 1),))), "c")
    exporter.page = compress_page(page(), "c")
    monkeypatch.setattr("ktui.adapters.watch.metrics.exporter._build_page", lambda *_, **__: 1 / 0)
    with pytest.raises(ExceptionGroup):
        await exporter.run()
    assert not exporter.page


@pytest.mark.slow
@pytest.mark.parametrize("block_bytes", [1, 300, 10**6])
async def test_deleted_topics_and_groups_are_filtered_out_of_the_cached_metrics_page(
    monkeypatch: pytest.MonkeyPatch, block_bytes: int
) -> None:
    monkeypatch.setattr("ktui.adapters.watch.metrics.text._BLOCK_BYTES", block_bytes)
    cluster = make_cluster(ConnectionConfig(bootstrap_servers=(Address(HOST, 1),)))
    exporter = MetricsExporter(cluster, "c")
    details = {name: replace(BILLING, name=name) for name in "abx"}
    state = ClusterState(CLUSTER, groups=view(*map(listed, "abx"), details=details))
    exporter._render_page(state, [RANGES], NOW - 1)
    monkeypatch.delattr("ktui.adapters.watch.metrics.exporter._build_page")

    def served(snapshot: ClusterSnapshot, groups: str) -> list[str]:
        """Return the lines served for the cluster alone and alongside another cluster."""
        cluster.publisher.state = ClusterState(snapshot, groups=view(*map(listed, groups)))
        pieces = [
            *response_pieces([exporter.current_page()]),
            *response_pieces([exporter.current_page(), {}]),
        ]
        return gzip.decompress(join_as_gzip(pieces)).decode().splitlines()

    lines = served(CLUSTER, "abx")
    for deleted, snapshot, groups in (
        ('topic="old"', kraft([ORDERS]), "abx"),
        ('group="b"', kraft([ORDERS]), "ax"),
        ('topic="orders"', kraft([replace(ORDERS, is_deleting=True)]), "ax"),
    ):
        before = lines
        lines = served(snapshot, groups)
        assert lines == [line for line in before if deleted not in line] != before


def test_exporter_reports_the_cluster_state_as_unknown_before_the_first_poll() -> None:
    found = read(WatcherHealth().page())
    assert (found['ktui_not_known{what="everything"}'], found.get("ktui_alerts_firing")) == (1, None)


@pytest.mark.slow
def test_metrics_server_fails_to_start_if_its_port_is_in_use(port: int) -> None:
    with pytest.raises(ConfigError, match=f"cannot listen on {HOST}:{port}: address already in use"):
        MetricsServer(Address(HOST, port), {})


def reachable_hosts(*hosts: str) -> list[str]:
    """Listen as `--listen :PORT` does, and return the hosts at which the server accepts a connection."""
    with MetricsServer(replace(parse_listen_address(":9308"), port=0), {}) as server:
        reached = []
        for host in hosts:
            with suppress(ConnectionRefusedError), socket.create_connection((host, server.server_address[1])):
                reached.append(host)
        return reached


def test_metrics_server_listens_on_ipv4_and_ipv6_if_no_host_is_given() -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("needs IPv6")
    assert reachable_hosts(HOST, "::1") == [HOST, "::1"]


def test_metrics_server_listens_on_ipv4_if_ipv6_is_unavailable(monkeypatch: pytest.MonkeyPatch) -> None:
    class Ipv4Only(socket.socket):
        def __init__(self, family: int = socket.AF_INET, *args: Any) -> None:
            if family == socket.AF_INET6:
                raise OSError(errno.EAFNOSUPPORT, "Address family not supported by protocol")
            super().__init__(family, *args)

    monkeypatch.setattr(socket, "socket", Ipv4Only)
    assert reachable_hosts(HOST) == [HOST]


def test_broker_metrics_are_omitted_until_the_brokers_are_loaded() -> None:
    assert "kafka_broker" not in text_of(c=page(of=ClusterSnapshot()))
    assert "kafka_broker" in text_of(c=page())


@pytest.mark.parametrize(("large", "partitions", "groups"), [("groups", 2, 3), ("topics", 5, 1)])
async def test_topics_and_groups_are_aggregated_separately_and_the_switch_is_logged_once(
    large: str, partitions: int, groups: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.adapters.watch.metrics.exporter.MAX_EXPORTED_PARTITIONS", 4)
    details = {name: replace(BILLING, name=name, read_at=math.inf) for name in "abc"[:groups]}
    snapshot = kraft([topic("orders", [partition(index, (1, 2, 3)) for index in range(partitions)])])
    state = ClusterState(snapshot, groups=view(*map(listed, details), details=details))
    log = []
    poller = SimpleNamespace(pace=1, view=state.groups, is_mid_cycle=False)
    cluster = SimpleNamespace(pool=StubPool(), publisher=SimpleNamespace(state=state), groups=poller)
    exporter = MetricsExporter(cluster, "c", interval_s=0.1, log=log.append)
    with suppress(TimeoutError):
        await asyncio.wait_for(exporter._render_pages(), 3)
    found = samples(b"".join(piece.text() for piece in response_pieces([exporter.page])).decode())
    for what, name in ("topics", "kafka_topic_partition_replicas{"), ("groups", "kafka_consumergroup_lag{"):
        assert {"partition=" in series for series in found if series.startswith(name)} == {what != large}
        assert found[f'ktui_aggregated{{what="{what}"}}'] == (what == large)
    assert (found["ktui_sums_only"], [large in line for line in log]) == (1, [True])
