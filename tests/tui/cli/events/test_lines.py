import asyncio
import json
import time
from collections.abc import Awaitable, Callable, Iterator

import pytest

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.events.past.model import EventHistory, PastSource
from ktui.tui.cli.events.lines import GroupedEventPrinter, JsonEventPrinter, past_text_lines
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import START, ScriptedCluster, topic, without
from tests.support.patience import PATIENCE_S

A = topic("a")


class CapturedOutput:
    def __init__(self) -> None:
        self.lines: list[str] = []
        self.is_written = asyncio.Event()

    async def write(self, lines: Iterator[str]) -> None:
        self.lines += list(lines)
        self.is_written.set()


async def write_until(
    write: Callable[[CapturedOutput], Awaitable[None]], output: CapturedOutput, count: int
) -> None:
    """Run the printer until it has written `count` lines."""
    task = asyncio.ensure_future(write(output))
    async with asyncio.timeout(PATIENCE_S):
        while len(output.lines) < count:
            await output.is_written.wait()
            output.is_written.clear()
    task.cancel()


def dead_broker(scripted: ScriptedCluster) -> None:
    scripted.apply(scripted.topics(without(A, 2)))
    scripted.apply(scripted.brokers(1, 3))


async def test_json_output_lists_a_broker_failure_before_the_resulting_events() -> None:
    scripted = ScriptedCluster()
    output = CapturedOutput()
    scripted.load(A)
    lines = JsonEventPrinter(scripted.reducer.timeline)
    dead_broker(scripted)
    await write_until(lines.write, output, 5)
    documents = [json.loads(line) for line in output.lines]
    assert [document["seq"] for document in documents] == [1, 2, 3, 4, 5]
    assert documents[0]["kind"] == "broker-left"
    assert {document["cause"]["seq"] for document in documents[1:]} == {1}


@pytest.fixture
def in_kolkata(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    with monkeypatch.context() as changed:
        changed.setenv("TZ", "Asia/Kolkata")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.usefixtures("in_kolkata")
async def test_event_times_are_printed_in_utc() -> None:
    scripted = ScriptedCluster()
    output = CapturedOutput()
    scripted.load(A)
    lines = GroupedEventPrinter(scripted.reducer.timeline)
    dead_broker(scripted)
    await write_until(lines.write, output, 1)
    assert output.lines[0].startswith(f"{iso_utc(round(START * 1000))}≈ ")


async def test_group_of_related_events_is_printed_when_it_starts_and_when_it_resolves() -> None:
    scripted = ScriptedCluster()
    output = CapturedOutput()
    scripted.load(A)
    lines = GroupedEventPrinter(scripted.reducer.timeline)
    dead_broker(scripted)
    await write_until(lines.write, output, 1)
    scripted.wait(20)
    scripted.apply(scripted.brokers(1, 2, 3))
    scripted.wait(1)
    scripted.apply(scripted.topics(topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))))
    await write_until(lines.write, output, 2)
    assert [line.split("≈ ")[1] for line in output.lines] == [
        "broker 2 down: 1 leader moved, 3 ISR shrinks, ongoing",
        "broker 2 down: 1 leader moved, 3 ISR shrinks, resolved after 21s",
    ]


async def test_election_after_a_brokers_return_gets_a_line_of_its_own() -> None:
    scripted = ScriptedCluster()
    output = CapturedOutput()

    def led_by(leader: int, epoch: int) -> TopicState:
        return topic("a", *(partition(index, leader, replicas=(2, 1, 3), epoch=epoch) for index in range(2)))

    scripted.load(led_by(2, 0))
    printer = GroupedEventPrinter(scripted.reducer.timeline)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(led_by(2, 0), 2)))
    scripted.wait(20)
    scripted.apply(scripted.brokers(1, 2, 3), scripted.topics(led_by(1, 1)))
    await write_until(printer.write, output, 1)
    scripted.wait(30)
    scripted.apply(scripted.topics(led_by(2, 2)))
    await write_until(printer.write, output, 2)
    election = f"{iso_utc(round(scripted.now * 1000))}≈ leader election: 2 leaders moved to broker 2"
    assert output.lines[1:] == [election]
    past = EventHistory(PastSource.RECORDING, START, scripted.now, scripted.event_groups)
    assert list(past_text_lines(past))[1:] == output.lines
