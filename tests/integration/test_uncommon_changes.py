"""Less common changes: copying a topic, manual assignments, draining a broker, broker configs."""

from pathlib import Path

import pytest
from confluent_kafka.admin import ResourceType  # type: ignore[attr-defined]

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.broker_configs import ON_BROKER
from tests.integration.keyboard_steps import PATIENCE_S, confirm_plan, go, has, submit_form
from tests.integration.real import NO_LIMIT, WITHIN_S, Real
from tests.support.clients.independent import wait_until
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]


@pytest.fixture
def real(cluster: Sandbox, tmp_path: Path) -> Real:
    return Real.of(cluster, tmp_path)


def test_console_creates_a_topic_by_copying_the_settings_of_an_existing_topic(real: Real) -> None:
    real.client.create("model", 2, 2, settings={"retention.ms": "7200000", "max.message.bytes": "2000"})
    command = ktui("-b", real.cluster.bootstrap_servers, "--topic", "model")
    with Terminal(command, columns=100, rows=34, env=real.env) as terminal:
        terminal.wait_for(has("[partitions]", "live"), 60)
        terminal.press("N")
        submit_form(terminal, "Create a topic like model", "copied")
        terminal.wait_for(lambda lines: lines[2].startswith("copied"), PATIENCE_S)
    assert [len(seen.replicas) for seen in real.client.topic("copied").values()] == [2, 2]
    assert real.client.settings("copied") == real.client.settings("model")
    real.client.delete("copied")
    real.client.delete("model")


def test_console_can_reconfigure_and_drain_a_broker_and_delete_records_by_time(real: Real) -> None:
    """The drain moves one topic off the broker."""
    real.client.create("leaving", assignment=[[2, 1], [3, 2]])
    real.produce("leaving", 5)
    with Terminal(ktui("-b", real.cluster.bootstrap_servers), columns=100, rows=34, env=real.env) as terminal:
        terminal.wait_for(has("live"), 60)
        go(terminal, "broker 2", "leaving")
        terminal.press("d")
        terminal.wait_for("set dynamically", PATIENCE_S)
        terminal.press("e")
        terminal.wait_for("Only the configs that you specify are changed", PATIENCE_S)
        terminal.press("shift+tab", "shift+tab")
        terminal.type("log.retention.ms")
        terminal.wait_for("log.retention.ms is", PATIENCE_S)
        terminal.press("tab", "tab", "99999999")
        terminal.press("ctrl+s")
        terminal.wait_for("→ 99999999", PATIENCE_S)
        terminal.press("escape")
        terminal.wait_for("> 99999999", PATIENCE_S)
        terminal.press("ctrl+s")
        confirm_plan(terminal, "→ 99999999", "yes", "Changed")
        assert real.dynamic(ResourceType.BROKER, "2", ON_BROKER) == {"log.retention.ms": "99999999"}
        terminal.press("/")
        terminal.type("log.retention.hours")
        terminal.press("enter")
        terminal.wait_for(lambda lines: "overridden by .ms" in lines[5], PATIENCE_S)
        terminal.press("enter")
        terminal.wait_for(has("log.retention.ms = ", "in effect", "log.retention.hours = 168"), PATIENCE_S)
        terminal.press("escape")
        real.done("config", "delete", "--broker", "2", "log.retention.ms")

        go(terminal, "broker 2", "leaving")
        terminal.press("M")
        # The form starts with the topic under the cursor, which may be one that another test left.
        submit_form(terminal, "Reassign partitions", "tab", "tab", "leaving", "tab", "tab", "100")
        confirm_plan(terminal, "leaving-0", "yes", "Reassigned 2 partitions")
        real.wait_for_replicas("leaving", {0: {1, 3}, 1: {1, 3}})

        go(terminal, "delete-records leaving", "Delete records: leaving")
        submit_form(terminal, "Up to", "right", "tab", "now")
        confirm_plan(terminal, "0 → 5", "leaving", "Deleted the oldest records")
        assert real.bounds("leaving") == (5, 5)
    real.client.delete("leaving")


def test_cli_can_drain_a_broker_and_elect_all_preferred_leaders(real: Real) -> None:
    real.done("topic", "create", "placed", "--replica-assignment", "2:1,3:2")
    assert {index: one.replicas for index, one in real.client.topic("placed").items()} == {
        0: (2, 1),
        1: (3, 2),
    }
    words = ("partition", "reassign", "--topic", "placed", "--from-broker", "2", *NO_LIMIT, "--execute")
    assert real.done(*words) == "Reassigned 2 partitions.\n"
    real.wait_for_replicas("placed", {0: {1, 3}, 1: {1, 3}})
    replicas = real.client.topic("placed")[0].replicas
    turned = ":".join(str(broker) for broker in reversed(replicas))
    real.done("partition", "reassign", "--move", f"placed:0={turned}", "--execute")
    assert "Elected the preferred leader for" in real.done("partition", "elect", "--all-topic-partitions")
    wait_until(
        lambda: real.client.topic("placed")[0].leader == replicas[-1], WITHIN_S, "the new first one leads"
    )
    real.client.create("placed2")
    confirmed = ("--confirm", "placed", "--confirm", "placed2")
    real.done("topic", "delete", "placed", "placed2", *confirmed)
    wait_until(lambda: not {"placed", "placed2"} & real.client.metadata().topics, WITHIN_S, "both are gone")


@pytest.mark.kraft
def test_broker_drain_moves_no_replicas_to_a_cordoned_broker(real: Real) -> None:
    real.client.create("cordoned", assignment=[[1], [1], [2]])
    real.produce("cordoned", 200, partition=2, size=1_000)
    drain = ("partition", "reassign", "--topic", "cordoned", "--from-broker", "1")
    assert "→ 3" in real.done(*drain, *NO_LIMIT)
    real.done("config", "set", "--broker", "3", "cordoned.log.dirs=*")
    try:
        wait_until(
            lambda: "are cordoned" in real.ktui(*drain, *NO_LIMIT).stderr,
            WITHIN_S,
            "broker 3 reports the cordon",
        )
        create = ("topic", "create", "needs-all", "--replication-factor", "3", "--dry-run")
        assert "broker 3 is cordoned" in real.ktui(*create).stderr
        assert "disk limit of 1% leaves no room" in real.refused(2, *drain, "--limit", "1")
        real.done(*drain, *NO_LIMIT, "--execute")
        real.wait_for_replicas("cordoned", {0: {2}, 1: {2}, 2: {2}})
    finally:
        real.done("config", "delete", "--broker", "3", "cordoned.log.dirs")
    real.client.delete("cordoned")
