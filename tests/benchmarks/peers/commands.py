"""Commands that end: the whole cluster, a key among a million records, a dead address, the true controller."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import psutil
from confluent_kafka import Producer

from ktui.adapters.sandbox.spec import Mode
from tests.benchmarks.peers.figures import Figures
from tests.benchmarks.peers.places import Place
from tests.benchmarks.peers.tools import Tool
from tests.support.clients.independent import Librdkafka, PlainZooKeeper, quorum_leader, wait_until
from tests.support.programs.terminal import ROOT

WAIT_S: Final = 180.0
RECORDS: Final = 1_000_000
SEARCHED: Final = "searched"
ABSENT: Final = "customer-none"
VALUE: Final = b'{"amount": 12345, "state": "delivered", "note": "%s"}' % (b"nothing that matters " * 21)
"""Five hundred bytes, as JSON of some fields has."""
ONCE_S: Final = 10.0
"""What takes longer is measured once."""
QUESTIONS: Final = 10
KILLED: Final = 1
"""The first of the addresses that tools are given."""

Words = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Ran:
    """A process that ended."""

    seconds: float
    memory_mb: float


LISTINGS: Final[Mapping[str, Callable[[Place], Words]]] = {
    "ktui": lambda place: ("status", *place.address_words),
    "kcat": lambda place: ("-L", "-m", "60", "-b", place.servers),
    "Kafka's tools": lambda place: (
        "org.apache.kafka.tools.TopicCommand",
        "--describe",
        "--bootstrap-server",
        place.servers,
    ),
}


def run(words: Sequence[str], *, pipe_to: Sequence[str] = ()) -> Ran | str:
    """What it took, or why there is nothing to tell; what it prints goes nowhere, or through another program."""
    env = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
    env["PYTHONPATH"] = str(ROOT / "src")
    began = time.monotonic()
    output = subprocess.PIPE if pipe_to else subprocess.DEVNULL
    process = subprocess.Popen(
        words, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.DEVNULL
    )
    watched, most = psutil.Process(process.pid), 0
    reader = subprocess.Popen(pipe_to, stdin=process.stdout, stdout=subprocess.DEVNULL) if pipe_to else None
    try:
        while True:
            with contextlib.suppress(psutil.Error):
                most = max(most, watched.memory_info().rss)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(0.005)
                break
            if time.monotonic() - began > WAIT_S:
                process.kill()
                process.wait()
                return f"not within {WAIT_S:.0f} s"
        seconds = time.monotonic() - began
    finally:
        if process.stdout is not None:
            process.stdout.close()
        if reader is not None:
            reader.wait()
    # 1 is an answer: nothing was found, or a broker is missing.
    return Ran(seconds, most / 1e6) if process.returncode in (0, 1) else f"failed with {process.returncode}"


def whole_cluster(tools: Mapping[str, Tool], place: Place, figures: Figures, runs: int) -> None:
    """In turn; the first round is not counted."""
    in_turn(
        {name: (*tools[name].words, *of(place)) for name, of in LISTINGS.items() if name in tools},
        figures,
        "listing",
        runs,
        memory_row="listing_memory",
    )


def in_turn(
    commands: Mapping[str, Words],
    figures: Figures,
    row: str,
    runs: int,
    *,
    memory_row: str | None = None,
) -> None:
    taken: dict[str, list[Ran]] = {name: [] for name in commands}
    able = dict(commands)
    for turn in range(runs + 1):
        for name, words in tuple(able.items()):
            ran = run(words)
            if isinstance(ran, str):
                figures.note(row, name, ran)
                del able[name]
            elif turn or ran.seconds > ONCE_S:
                taken[name].append(ran)
            if taken[name] and taken[name][0].seconds > ONCE_S:
                able.pop(name, None)
    for name in filter(taken.get, taken):
        figures.note(row, name, [ran.seconds for ran in taken[name]])
        if memory_row:
            figures.note(memory_row, name, [ran.memory_mb for ran in taken[name]])


def fill(servers: str, topic: str = SEARCHED, partitions: int = 3, records: int = RECORDS) -> None:
    """With ten thousand keys."""
    Librdkafka(servers).create(topic, partitions, 1)
    producer = Producer({
        "bootstrap.servers": servers, "linger.ms": 50, "batch.size": 100_000, "acks": 1, "log_level": 0,
        "queue.buffering.max.messages": 500_000, "partitioner": "murmur2_random",
    })  # fmt: skip
    for number in range(records):
        while True:
            try:
                producer.produce(topic, VALUE, b"customer-%04d" % (number % 10_000))
                break
            except BufferError:
                producer.poll(0.05)
        if number % 5_000 == 0:
            producer.poll(0)
    if producer.flush(120):
        raise RuntimeError("the records to be searched were not written")


def search(tools: Mapping[str, Tool], place: Place, figures: Figures, runs: int) -> None:
    """For a key that is nowhere, so that all has to be read."""
    fill(place.servers)
    ours = ("tail", SEARCHED, "--key", ABSENT, "-b", place.servers)
    commands: dict[str, tuple[Words, Words]] = {"ktui": ((*ours, "--all-partitions"), ())}
    grep = ("grep", "-c", f"^{ABSENT}:")
    commands["kcat"] = (
        ("-C", "-b", place.servers, "-t", SEARCHED, "-o", "beginning", "-e", "-q", "-K", ":"),
        grep,
    )
    commands["Kafka's tools"] = (
        (
            "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", place.servers,
            "--topic", SEARCHED, "--from-beginning", "--max-messages", str(RECORDS),
            "--formatter-property", "print.key=true", "--formatter-property", "key.separator=:",
        ),
        grep,
    )  # fmt: skip
    taken: dict[str, list[float]] = {}
    for _ in range(runs):
        for name in commands.keys() & tools.keys():
            words, reader = commands[name]
            ran = run((*tools[name].words, *words), pipe_to=reader)
            if isinstance(ran, str):
                figures.note("search", name, ran)
            else:
                taken.setdefault(name, []).append(ran.seconds)
    for name, seconds in taken.items():
        figures.note("search", name, seconds)
    in_turn({"ktui": (*tools["ktui"].words, *ours)}, figures, "search_one", runs)


def dead_address(tools: Mapping[str, Tool], place: Place, figures: Figures, runs: int) -> None:
    """The first broker that they are told of is dead; the others serve."""
    place.kill(KILLED)
    try:
        commands = {name: (*tools[name].words, *of(place)) for name, of in LISTINGS.items() if name in tools}
        in_turn(commands, figures, "dead_address", runs)
    finally:
        place.revive(KILLED)


def controller(tools: Mapping[str, Tool], place: Place, figures: Figures) -> None:
    """Ten questions; the truth is what the quorum, or ZooKeeper, says at the same moment."""
    questions: dict[str, Callable[[], int | None]] = {
        "ktui": lambda: _asked(tools["ktui"], ("status", "--json", *place.address_words))["controller"]["id"],
        "kcat": lambda: _asked(tools["kcat"], ("-L", "-J", "-b", place.servers))["controllerid"],
    }
    for name, ask in questions.items():
        if name in tools:
            right = sum(ask() == true_controller(place) for _ in range(QUESTIONS))
            figures.note("controller", name, right)


def _asked(tool: Tool, words: Words) -> Any:
    env = {**os.environ, "PYTHONPATH": str(ROOT / "src")}
    done = subprocess.run([*tool.words, *words], env=env, capture_output=True, check=False, timeout=WAIT_S)
    return json.loads(done.stdout)


def true_controller(place: Place) -> int:
    if place.mode is Mode.KRAFT:
        return quorum_leader(place.coordinators).id
    with PlainZooKeeper(place.coordinators) as client:
        wait_until(client.controller, 30, "there is a controller")
        found = client.controller()
        assert found is not None
        return found[0]
