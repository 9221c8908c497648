"""The time to the first page of ten thousand groups with their lag, and the requests that it takes."""

from __future__ import annotations

import re
import statistics
import struct
from collections import defaultdict
from collections.abc import Iterator
from typing import Final

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from kio.index import load_request_schema
from kio.serial import entity_reader

from ktui.adapters.client.connections.codec import ApiKey
from ktui.tui.views.overview.group_panel import MAX_POLLED_GROUPS
from tests.benchmarks.targets import assert_below
from tests.integration.authorizers import KINDS
from tests.integration.single_node import SingleNode, single_node
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report
from tests.support.network.cutting_proxy import CuttingProxy
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.bench

GROUPS: Final = 10_000
AT_ONCE: Final = 500
RECORDS: Final = 10
COMMITTED: Final = 3
ROUNDS: Final = 10
PAGE_S: Final = 1.0
NAME: Final = re.compile(r"group-\d{5}")
WHOLE_ROW: Final = re.compile(
    rf"group-\d{{5}} +(?i:Empty|no consumers) +\d+[smh] +{RECORDS - COMMITTED} .* 0\W*$"
)
"""Matches the name, state, time lag, lag and member count, which the scrollbar may touch."""


@pytest.fixture(scope="module", params=KINDS)
def many(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SingleNode]:
    """Start one coordinator with ten thousand groups, each with a committed offset."""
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


def first_page(servers: str) -> tuple[float, float, set[str]]:
    """In a new console, return the seconds to the names and to complete rows, and the visible groups."""
    with Terminal(ktui("-b", servers), columns=120, rows=40) as terminal:
        terminal.wait_for("live", 60)  # The verdict comes a minute later, when every group has been polled.
        terminal.wait_quiet(1.0)
        pressed_at = terminal.press("6")
        names_s = terminal.wait_for(f"{GROUPS:,} of {GROUPS:,}", 30, since=pressed_at)
        page_s = terminal.wait_for(has_complete_rows, 30, since=pressed_at)
        return names_s, page_s, {found[0] for line in terminal.screen_text() if (found := NAME.search(line))}


def has_complete_rows(lines: list[str]) -> bool:
    rows = [line for line in lines if NAME.search(line)]
    return len(rows) > 30 and all(WHOLE_ROW.search(row) for row in rows)


def test_first_page_of_ten_thousand_groups_is_shown_with_lag_within_a_second(
    many: SingleNode, request: pytest.FixtureRequest, report: Report
) -> None:
    kind = request.node.callspec.id
    rounds = [first_page(many.inner) for _ in range(ROUNDS)]
    for what, seconds in (
        ("names", [names_s for names_s, _, _ in rounds]),
        ("whole rows", [page_s for _, page_s, _ in rounds]),
    ):
        report(
            f"first page of {GROUPS:,} groups, {kind}, {what}",
            f"{statistics.median(seconds) * 1000:.0f} ms, at worst {max(seconds) * 1000:.0f} ms",
            f"< {PAGE_S:.0f} s at worst",
        )
    assert_below(max(page_s for _, page_s, _ in rounds), PAGE_S)


def test_console_requests_details_and_offsets_for_only_the_first_page_of_groups_at_startup(
    many: SingleNode, report: Report
) -> None:
    with CuttingProxy(int(many.outer.rpartition(":")[2]), many.outer_port) as proxy:
        proxy.listen_to(
            ApiKey.LIST_GROUPS, ApiKey.DESCRIBE_GROUPS, ApiKey.CONSUMER_GROUP_DESCRIBE, ApiKey.OFFSET_FETCH
        )
        _, _, shown = first_page(many.outer)
        first = {f"group-{number:05d}" for number in range(MAX_POLLED_GROUPS)}
        heard = [read_request(request) for request in proxy.heard]
    requested = defaultdict(list)
    for api, names in heard:
        requested[api] += names
    report("    asked for its page", ", ".join(f"{api.title} {len(names)}" for api, names in heard))
    assert shown <= first
    assert {api: sorted(names) for api, names in requested.items()} == {
        ApiKey.LIST_GROUPS: [],
        ApiKey.DESCRIBE_GROUPS: sorted(first),
        ApiKey.OFFSET_FETCH: sorted(first),
    }
    assert [api for api, _ in heard].count(ApiKey.LIST_GROUPS) == 1


def read_request(request: bytes) -> tuple[ApiKey, set[str]]:
    """Return a request's API key and the groups that it names."""
    key, version, _, client_id_length = struct.unpack_from(">hhih", request)
    api, schema = ApiKey(key), load_request_schema(key, version)
    start = struct.calcsize(">hhih") + client_id_length + bool(schema.__flexible__)
    received, _ = entity_reader(schema)(request, start)
    groups = getattr(received, "groups", ())
    return api, {str(getattr(group, "group_id", group)) for group in groups}
