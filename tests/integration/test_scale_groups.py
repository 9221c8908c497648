"""The console and the exporter with more groups than they read at once."""

import re
import struct
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from kio.index import load_request_schema
from kio.serial import entity_reader

from ktui.adapters.client.connections.codec import ApiKey
from ktui.tui.views.overview.group_panel import MAX_POLLED_GROUPS
from tests.integration.authorizers import KINDS
from tests.integration.single_node import SingleNode, single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.network.cutting_proxy import CuttingProxy
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.support.programs.watch_process import WatchProcess, fetch

pytestmark = [pytest.mark.integration, pytest.mark.extended]

GROUPS: Final = 2_000
AT_ONCE: Final = 500
RECORDS: Final = 10
COMMITTED: Final = 3
NAME: Final = re.compile(r"group-\d{5}")
WHOLE_ROW: Final = re.compile(
    rf"group-\d{{5}} +(?i:Empty|no members|no consumers) +\d+[smh] +{RECORDS - COMMITTED} .* 0\W*$"
)
"""Matches the name, state, time lag, lag and member count, which the scrollbar may touch."""


@pytest.fixture(scope="module", params=KINDS)
def many(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SingleNode]:
    """Start one coordinator with many groups, each with a committed offset."""
    folder = tmp_path_factory.mktemp("groups")
    with single_node(request.param, folder, is_outer_elsewhere=True) as node:
        Librdkafka(node.inner).create("read")
        producer = Producer({"bootstrap.servers": node.inner})
        for _ in range(RECORDS):
            producer.produce("read", b"x")
        assert producer.flush(10) == 0
        commit_for_all(AdminClient({"bootstrap.servers": node.inner}))
        yield node


def commit_for_all(admin: AdminClient) -> None:
    offset = [TopicPartition("read", 0, COMMITTED)]
    for first in range(0, GROUPS, AT_ONCE):
        names = [f"group-{number:05d}" for number in range(first, first + AT_ONCE)]
        futures = [
            admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(n, offset)]) for n in names
        ]
        for name, answers in zip(names, futures, strict=True):
            answers[name].result(60)


def has_complete_rows(lines: list[str]) -> bool:
    rows = [line for line in lines if NAME.search(line)]
    return len(rows) > 30 and all(WHOLE_ROW.search(row) for row in rows)


def test_console_shows_the_first_page_of_groups_without_reading_all_groups(many: SingleNode) -> None:
    with CuttingProxy(int(many.outer.rpartition(":")[2]), many.outer_port) as proxy:
        proxy.listen_to(ApiKey.DESCRIBE_GROUPS, ApiKey.CONSUMER_GROUP_DESCRIBE, ApiKey.OFFSET_FETCH)
        with Terminal(ktui("-b", many.outer, "--screen", "groups")) as terminal:
            terminal.wait_for(f"{GROUPS:,} of {GROUPS:,}")
            terminal.wait_for(has_complete_rows)
            shown = set(NAME.findall(terminal.screen()))
        requested = defaultdict(set)
        for api, names in map(read_request, proxy.heard):
            requested[api] |= names
    assert requested.keys() == {ApiKey.DESCRIBE_GROUPS, ApiKey.OFFSET_FETCH}
    assert shown <= requested[ApiKey.DESCRIBE_GROUPS]
    assert len(requested[ApiKey.DESCRIBE_GROUPS]) <= MAX_POLLED_GROUPS
    # On a slow machine, the background poll has begun.
    assert len(requested[ApiKey.OFFSET_FETCH]) < GROUPS / 2


def test_exporter_reports_the_lag_of_every_group(many: SingleNode, tmp_path: Path) -> None:
    lag = re.compile(rf"^kafka_consumergroup_lag{{.*}} {RECORDS - COMMITTED}$", re.MULTILINE)
    with WatchProcess(tmp_path, "-b", many.inner) as watch:
        wait_until(
            lambda: len(lag.findall(fetch(watch.port, "/metrics"))) == GROUPS,
            SERVER_PATIENCE_S,
            "every group has its lag",
        )


def read_request(request: bytes) -> tuple[ApiKey, set[str]]:
    """Return a request's API key and the groups that it names."""
    key, version, _, client_id_length = struct.unpack_from(">hhih", request)
    api = ApiKey(key)
    schema = load_request_schema(key, version)
    start = struct.calcsize(">hhih") + client_id_length + bool(schema.__flexible__)
    received, _ = entity_reader(schema)(request, start)
    groups = getattr(received, "groups", ())
    return api, {str(getattr(group, "group_id", group)) for group in groups}
