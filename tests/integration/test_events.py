"""`ktui events --json` on real clusters: the events, their order and their causes."""

import signal
import subprocess
import uuid

import pytest
from confluent_kafka.admin import AdminClient, NewPartitions

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.event_stream import create, matches_event, seen, watching
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.line_reader import Document
from tests.support.programs.terminal import ktui

pytestmark = pytest.mark.dedicated_controllers

WITHIN_S = SERVER_PATIENCE_S
AWAY = {"broker-left", "broker-fenced"}
BROKER = 2


@pytest.mark.extended
def test_events_command_reports_a_broker_failure_before_the_resulting_partition_changes(
    healed: Sandbox,
) -> None:
    check_cause_comes_first(healed)


@pytest.mark.extended
@pytest.mark.kraft
def test_events_from_the_metadata_log_report_a_broker_failure_before_the_partition_changes(
    healed: Sandbox,
) -> None:
    """Controllers write the partition changes before the record that fences the broker."""
    check_cause_comes_first(healed, "--live-log")


def check_cause_comes_first(healed: Sandbox, *more: str) -> None:
    client = AdminClient({"bootstrap.servers": healed.bootstrap_servers, "log_level": 0})
    name = f"victim-{uuid.uuid4().hex[:8]}"
    create(client, name, 6)
    with watching(healed, client, *more) as reader:
        start = len(reader.documents)
        healed.inject_fault(FaultAction.KILL, f"broker-{BROKER}")

        def lost_it(lines: list[Document]) -> bool:
            shrunk = {line["partition"] for line in lines[start:] if _removes_broker(line, BROKER, name)}
            moved = [line for line in lines[start:] if matches_event(name, "leader-moved")(line)]
            return len(shrunk) == 6 and len(moved) >= 1

        lines = reader.wait(lost_it, WITHIN_S)[start:]
        cause = next(number for number, line in enumerate(lines) if line["kind"] in AWAY)
        assert lines[cause]["broker"] == BROKER
        followed = [
            (number, line) for number, line in enumerate(lines) if _removes_broker(line, BROKER, name)
        ]
        assert all(number > cause for number, _ in followed)
        assert {line.get("cause", {}).get("broker") for _, line in followed} == {BROKER}
        assert {line["cause"]["seq"] for _, line in followed} == {lines[cause]["seq"]}
        assert [line["seq"] for line in lines] == list(range(lines[0]["seq"], lines[0]["seq"] + len(lines)))
        healed.inject_fault(FaultAction.RESTART, f"broker-{BROKER}")

        def healed_it(lines: list[Document]) -> bool:
            return {line["partition"] for line in lines if matches_event(name, "isr-expanded")(line)} == set(
                range(6)
            )

        lines = reader.wait(healed_it, WITHIN_S)
        back = [line for line in lines if matches_event(name, "isr-expanded")(line) and BROKER in line["to"]]
        assert BROKER in {line.get("cause", {}).get("broker") for line in back}
        assert reader.end(signal.SIGINT) == 130


def _removes_broker(line: Document, broker: int, name: str) -> bool:
    """Return whether the event removes this broker as leader or from the ISR."""
    if line.get("topic") != name:
        return False
    if line["kind"] in ("leader-moved", "leader-lost"):
        return bool(line.get("from") == broker)
    return line["kind"] == "isr-shrank" and broker in line["from"] and broker not in line["to"]


def test_events_command_reports_each_change_to_a_topic_from_creation_to_deletion(cluster: Sandbox) -> None:
    client = AdminClient({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
    name = f"life-{uuid.uuid4().hex[:8]}"
    with watching(cluster, client) as reader:
        create(client, name, 2)
        lines = reader.wait(seen(matches_event(name, "topic-created")), WITHIN_S)
        client.create_partitions([NewPartitions(name, 3)])[name].result(WITHIN_S)
        lines = reader.wait(seen(matches_event(name, "partitions-added")), WITHIN_S)
        added = next(line for line in lines if matches_event(name, "partitions-added")(line))
        assert (added["from"], added["to"]) == (2, 3)
        client.delete_topics([name])[name].result(WITHIN_S)
        lines = reader.wait(seen(matches_event(name, "topic-deleted")), WITHIN_S)
        kinds = [line["kind"] for line in lines if line.get("topic") == name]
        assert [kind for kind in kinds if kind.startswith("topic")] == ["topic-created", "topic-deleted"]
        assert not {"leader-moved", "leader-lost", "unclean-election"} & set(kinds)
        assert reader.end(signal.SIGTERM) == 143


@pytest.mark.kraft
def test_events_command_exits_quietly_when_stdout_is_closed(cluster: Sandbox) -> None:
    command = ktui("events", "--json", "-b", cluster.bootstrap_servers)
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    assert process.stdout is not None
    assert process.stderr is not None
    process.stdout.close()
    try:
        assert process.wait(WITHIN_S) == 0
        assert process.stderr.read() == ""
    finally:
        process.kill()
        process.stderr.close()
