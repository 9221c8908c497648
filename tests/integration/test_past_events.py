"""`ktui events --since` after seeded faults on real servers."""

import json
import os
import time
import uuid
from datetime import UTC, datetime
from random import Random

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.past.model import PastQuery
from ktui.adapters.live.past_events import read_log_once
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.event_stream import matches_event, seen, watching
from tests.support.clients.independent import wait_until
from tests.support.live import Live, is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command
from tests.support.programs.line_reader import Document
from tests.support.programs.terminal import ktui

pytestmark = [
    pytest.mark.dedicated_controllers,
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.both_kinds,
]


@pytest.mark.parametrize("seed", [1, 2])
def test_past_has_the_injected_restarts_at_their_times_and_no_others(healed: Sandbox, seed: int) -> None:
    client = AdminClient({"bootstrap.servers": healed.bootstrap_servers, "log_level": 0})
    dice = Random(seed)
    name = f"past-{uuid.uuid4().hex[:8]}"
    began = time.time()
    client.create_topics([NewTopic(name, 3, replication_factor=3)])[name].result(SERVER_PATIENCE_S)

    def wait_for_isrs(size: int, witness: int) -> None:
        address = healed.bootstrap_servers.split(",")[witness - 1]
        admin = AdminClient({"bootstrap.servers": address, "log_level": 0})

        def have_size() -> bool:
            partitions = admin.list_topics(name, SERVER_PATIENCE_S).topics[name].partitions
            return {len(each.isrs) for each in partitions.values()} == {size}

        wait_until(have_size, SERVER_PATIENCE_S, f"every ISR has {size} replicas")

    outages = []
    for broker in dice.choices((2, 3), k=2):
        lost_at = time.time()
        healed.inject_fault(dice.choice((FaultAction.KILL, FaultAction.STOP)), f"broker-{broker}")
        wait_for_isrs(2, witness=1)
        restarted_at = time.time()
        healed.inject_fault(FaultAction.RESTART, f"broker-{broker}")
        wait_for_isrs(3, witness=1)
        outages.append((broker, lost_at, restarted_at, time.time()))
    source = ("-z", healed.zookeeper) if healed.zookeeper else ("--live-log",)
    result = run_command(ktui("events", "--since", "1h", "--json", "-b", healed.bootstrap_servers, *source))
    assert result.returncode == 0, result.stderr
    _, *events = map(json.loads, result.stdout.splitlines())

    def found(*kinds: str) -> list[tuple[int, float]]:
        dated = ((each, datetime.fromisoformat(each["at"]).timestamp()) for each in events)
        return [(each["broker"], at) for each, at in dated if each["kind"] in kinds and at > began]

    losses = found("broker-fenced")
    returns = found("broker-joined", "broker-restarted")
    if healed.zookeeper:  # A znode has only the last registration.
        outages = sorted({outage[0]: outage for outage in outages}.values(), key=lambda outage: outage[1])
        assert losses == []
    else:
        for (broker, lost_at, _, back_at), loss in zip(outages, losses, strict=True):
            assert loss[0] == broker
            assert lost_at <= loss[1] <= back_at
    for (broker, _, restarted_at, back_at), back in zip(outages, returns, strict=True):
        assert back[0] == broker
        assert restarted_at <= back[1] <= back_at
    assert next(each["kind"] for each in events if each.get("topic") == name) == "topic-created"


def test_console_that_polls_reads_its_past_from_the_log_and_keeps_polling(healed: Sandbox) -> None:
    if healed.zookeeper:
        pytest.skip("ZooKeeper mode has no metadata log")
    client = AdminClient({"bootstrap.servers": healed.bootstrap_servers, "log_level": 0})
    before, after = (f"once-{uuid.uuid4().hex[:8]}" for _ in range(2))
    client.create_topics([NewTopic(before, 1)])[before].result(SERVER_PATIENCE_S)
    with Live(target(healed.bootstrap_servers)) as live:
        live.wait(is_fully_loaded)
        query = PastQuery(time.time())
        client.create_topics([NewTopic(after, 1)])[after].result(SERVER_PATIENCE_S)
        past = live.feed.submit(lambda cluster: read_log_once(cluster, query)).result(SERVER_PATIENCE_S)
        snapshot = live.wait(lambda snapshot: snapshot.topics.get(after) is not None)
    entries = (group.entry(index) for group in past.groups for index in range(group.size))
    created = {entry.topic for entry in entries if entry.kind is EventKind.TOPIC_CREATED}
    assert created & {before, after} == {before}
    assert SourceName.METADATA_LOG not in snapshot.sources


def test_cancellation_failure_and_drain_look_the_same_live_and_in_the_past(healed: Sandbox) -> None:
    address = healed.bootstrap_servers.split(",")[0]
    client = AdminClient({"bootstrap.servers": address, "log_level": 0})
    name = f"agree-{uuid.uuid4().hex[:8]}"
    new = NewTopic(name, 3, replica_assignment=[[1, 3], [2, 1], [1, 2]], config={"retention.ms": "3600000"})
    client.create_topics([new])[name].result(SERVER_PATIENCE_S)
    producer = Producer({"bootstrap.servers": address, "log_level": 0})
    for _ in range(30):
        producer.produce(name, os.urandom(900_000), partition=0)
    assert producer.flush(SERVER_PATIENCE_S) == 0

    def run(*arguments: str) -> str:
        result = run_command(ktui(*arguments, "-b", address))
        assert result.returncode == 0, result.stderr
        return result.stdout

    def of_kind(lines: list[Document], prefix: str) -> list[Document]:
        return [line for line in lines if line.get("topic") == name and line["kind"].startswith(prefix)]

    def moves(lines: list[Document]) -> list[tuple[int, str]]:
        return sorted((line["partition"], line["kind"]) for line in of_kind(lines, "reassignment"))

    def impact(lines: list[Document]) -> list[tuple[int, str, str]]:
        return sorted(
            (line["partition"], line["kind"].partition("-")[0], str(line.get("to")))
            for line in of_kind(lines, "")
            if line.get("cause", {}).get("broker") == 2
        )

    with watching(healed, client, *(() if healed.zookeeper else ("--live-log",))) as reader:
        since = time.time()
        run(
            "partition",
            "reassign",
            "--assignment",
            f"{name}:0=1:2",
            "--throttle",
            "1K",
            "--execute",
            "--no-wait",
        )
        reader.wait(seen(matches_event(name, "reassignment-started")), SERVER_PATIENCE_S)
        run("partition", "cancel", name)
        healed.inject_fault(FaultAction.KILL, "broker-2")
        reader.wait(lambda lines: len(impact(lines)) >= 3, SERVER_PATIENCE_S)
        run(
            "partition",
            "reassign",
            "--assignment",
            f"{name}:1=1:3",
            "--assignment",
            f"{name}:2=1:3",
            "--execute",
        )
        live = reader.wait(lambda lines: len(of_kind(lines, "reassignment-finished")) >= 2, SERVER_PATIENCE_S)
    ends = [each for each in moves(live) if each[1] != "reassignment-started"]
    assert ends == [(0, "reassignment-canceled"), (1, "reassignment-finished"), (2, "reassignment-finished")]
    if not healed.zookeeper:  # Znodes keep no reassignments.
        start = datetime.fromtimestamp(since, UTC).isoformat(timespec="milliseconds")
        past = list(map(json.loads, run("events", "--since", start, "--json", "--live-log").splitlines()))
        assert (moves(past), impact(past)) == (moves(live), impact(live))
