"""`ktui partition list`: its filters, formats and memory."""

import json
import tracemalloc
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, redirect_stdout
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partition_states import State
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.tui.cli.partitions import commands, listing
from ktui.tui.cli.partitions.listing import PartitionFilter, list_partitions
from ktui.tui.cli.reports import printer
from ktui.tui.text.partition_states import STATE_TEXTS
from tests.tui.cli.topics.topic_stage import FULL, SNAPSHOT, rows

CLUSTER = replace(
    SNAPSHOT, brokers=tuple(Broker(each, "h", each, None, BrokerState.UP) for each in (1, 2, 3, 4))
)
TARGET = ConnectionConfig()
Serve = Callable[[ClusterSnapshot], None]


@pytest.fixture(autouse=True)
def serve(monkeypatch: pytest.MonkeyPatch) -> Serve:
    read = AsyncMock(return_value=CLUSTER)

    @asynccontextmanager
    async def open_cluster(*_: object, **__: object) -> AsyncIterator[Mock]:
        yield Mock(snapshot=read)

    monkeypatch.setattr(listing, "open_cluster", open_cluster)
    return lambda snapshot: setattr(read, "return_value", snapshot)


async def test_list_asks_a_broker_for_configs_only_when_status_would(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(listing, "open_cluster", opened := Mock(wraps=listing.open_cluster))
    await list_partitions(TARGET, PartitionFilter())
    assert opened.call_args.kwargs["role"] is Role.STATUS


def test_state_option_offers_every_state() -> None:
    assert sorted(commands._STATES) == sorted(State)


@pytest.mark.parametrize("state", State)
def test_state_option_accepts_a_state_as_it_is_printed(state: State) -> None:
    args = ["--state", STATE_TEXTS[state].text, "--state", state.value]
    context = commands.partition.commands["list"].make_context("list", args)
    assert context.params["states"] == (state.value, state.value)


@pytest.mark.parametrize(
    ("wanted", "expected"),
    [
        ({"topics": ["ord*"]}, "orders-0 orders-1"),
        ({"topics": ["short"], "leaders": {1}}, "short-0 short-1 short-2"),
        ({"leaders": {2}}, ""),
        ({"topics": ["orders"], "brokers": {2}}, "orders-0 orders-1"),
        ({"brokers": {4}}, ""),
        ({"states": {"offline", "at-min-isr"}}, "short-2 short-3"),
        ({"topics": ["short"], "states": {"under-replicated"}}, "short-1 short-2 short-3"),
    ],
)
async def test_partition_must_match_every_filter(
    wanted: dict[str, Any], expected: str, capsys: pytest.CaptureFixture[str]
) -> None:
    given = {name: values if name == "topics" else frozenset(values) for name, values in wanted.items()}
    assert await list_partitions(TARGET, PartitionFilter(**given), as_json=True) == 0
    listed = json.loads(capsys.readouterr().out)["partitions"]
    assert [f"{row['topic']}-{row['partition']}" for row in listed] == expected.split()


async def test_offline_partition_has_an_empty_leader_in_csv(capsys: pytest.CaptureFixture[str]) -> None:
    await list_partitions(TARGET, PartitionFilter(states=frozenset({"offline"})), as_csv=True)
    assert capsys.readouterr().out.splitlines()[1:] == ["short,3,,4,1 2 3,3,,2,offline"]


@pytest.mark.parametrize(
    ("wanted", "named"),
    [(PartitionFilter(["ordres"]), "'orders'"), (PartitionFilter(leaders=frozenset({9})), "Broker 9")],
)
async def test_unknown_topic_or_broker_is_an_error(
    wanted: PartitionFilter, named: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await list_partitions(TARGET, wanted) == 1
    assert named in capsys.readouterr().err


async def test_state_filter_exits_2_if_the_states_are_incomplete(serve: Serve) -> None:
    serve(replace(CLUSTER, is_partial=True))
    assert await list_partitions(TARGET, PartitionFilter(states=frozenset({"under-min-isr"}))) == 2


async def test_streamed_table_equals_the_short_one(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    await list_partitions(TARGET, PartitionFilter())
    short = capsys.readouterr().out
    monkeypatch.setattr(printer, "MAX_FITTED_ROWS", 1)
    await list_partitions(TARGET, PartitionFilter())
    assert capsys.readouterr().out == short


@pytest.mark.slow
@pytest.mark.parametrize("output", [{}, {"as_json": True}, {"as_csv": True}])
async def test_memory_does_not_grow_with_the_output(
    output: dict[str, bool], serve: Serve, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(printer, "MAX_FITTED_ROWS", 10)
    table = rows(*[FULL] * 100)
    peaks = []
    for count in (10, 10, 60):  # The first run imports modules.
        serve(replace(CLUSTER, topics=TopicMap.of(Topic(f"t{n}", None, False, table) for n in range(count))))
        with (tmp_path / "out").open("w") as file, redirect_stdout(file):
            tracemalloc.start()
            await list_partitions(TARGET, PartitionFilter(), **output)
            peaks.append(tracemalloc.get_traced_memory()[1])
            tracemalloc.stop()
    # The peak varies by about 100 kB at any size. Keeping the 5,000 extra lines would take over 500 kB.
    assert peaks[2] < peaks[1] + 200_000
    text = (tmp_path / "out").read_text()
    assert (len(json.loads(text)["partitions"]) if "as_json" in output else text.count("\n") - 1) == 6_000


@pytest.mark.parametrize(("brokers", "sizes"), [((), [(1, 9), (0, 5)]), ((2,), [(0, 3), (1, None)])])
async def test_sort_by_size_uses_the_leader_or_the_one_broker(brokers, sizes, serve: Serve, capsys) -> None:
    replicas = {1: {"orders": {0: 5, 1: 9}}, 2: {"orders": {0: 3}}}
    serve(replace(CLUSTER, sizes=replace(CLUSTER.sizes, replicas=replicas)))
    await list_partitions(TARGET, PartitionFilter(["orders"], frozenset(brokers)), sort="size", as_json=True)
    listed = json.loads(capsys.readouterr().out)["partitions"]
    assert [(row["partition"], row["size_bytes"]) for row in listed] == sizes
