"""Topic, partition, config and group changes made by keyboard, verified with librdkafka."""

from pathlib import Path

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.consumer_group import Group
from tests.integration.keyboard_steps import PATIENCE_S, confirm_plan, go, has, submit_form
from tests.integration.real import WITHIN_S, Real
from tests.support.clients.independent import wait_until
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.integration


@pytest.fixture
def real(cluster: Sandbox, tmp_path: Path) -> Real:
    return Real.of(cluster, tmp_path)


@pytest.mark.extended
def test_topic_can_be_modified_and_then_deleted_in_the_console_by_keyboard(real: Real) -> None:
    name = "keyed"
    real.client.create(name, assignment=[[1, 2]])
    real.produce(name, 5)
    command = ktui("-b", real.cluster.bootstrap_servers, "--topic", name)
    with Terminal(command, columns=80, rows=24, env=real.env) as terminal:
        terminal.wait_for("[partitions]", 60)
        terminal.wait_for("● OK", 60)
        terminal.press("+")
        submit_form(terminal, "Add partitions: ", "3")
        confirm_plan(terminal, "1 → 3", "yes", "now has 3 partitions")
        wait_until(lambda: len(real.client.topic(name)) == 3, WITHIN_S, "three partitions")

        terminal.press("e")
        terminal.wait_for("Edit configs of", PATIENCE_S)
        terminal.type("retention.ms")
        terminal.wait_for("retention.ms is", PATIENCE_S)
        submit_form(terminal, "Edit configs of", "tab", "tab", "5000000")
        confirm_plan(terminal, "→ 5000s", "yes", "Changed keyed")
        real.client.wait_for_settings(name, {"retention.ms": "5000000"})

        terminal.press(":")
        terminal.type(f"delete-records {name}")
        terminal.press("enter")
        submit_form(terminal, "Delete records: ", "tab", "3")
        confirm_plan(terminal, "0 → 3", name, "Deleted the oldest records")
        assert real.bounds(name) == (3, 5)

        terminal.press("M")
        submit_form(terminal, "Reassign partitions", "tab", "3")
        confirm_plan(terminal, f"{name}-0", "yes", "Reassigned 3 partitions")
        real.wait_for_replicas(name, {index: {1, 2, 3} for index in range(3)})

        # The Reassignments screen opens unless the reassignment was over at the first check.
        go(terminal, f"topic {name}", "[partitions]")
        terminal.press("ctrl+d")
        terminal.wait_for("records will be lost", PATIENCE_S)
        terminal.type("keye")
        terminal.press("enter")
        terminal.wait_for("Type the full name to confirm", PATIENCE_S)
        terminal.type("d")
        terminal.press("enter")
        terminal.wait_for("Deleted keyed", PATIENCE_S)
    wait_until(lambda: not real.client.topic(name), WITHIN_S, "it is gone")
    operations = [line["operation"] for line in real.audit() if line["phase"] == "intent"]
    assert operations == ["add-partitions", "alter-config", "delete-records", "reassign", "delete-topic"]


@pytest.mark.extended
def test_console_can_elect_leaders_and_reset_a_config_and_cancel_a_reassignment(real: Real) -> None:
    real.client.create("led", assignment=[[1, 2]], settings={"retention.ms": "7200000"})
    real.done("partition", "reassign", "--move", "led:0=2:1", "--execute")
    real.client.create("slow", assignment=[[1, 2]])
    real.produce("slow", 5_000, size=1000)
    assert real.client.topic("led")[0].leader == 1
    command = ktui("-b", real.cluster.bootstrap_servers, "--topic", "led")
    with Terminal(command, columns=80, rows=24, env=real.env) as terminal:
        terminal.wait_for("[partitions]", 60)
        terminal.wait_for(lambda lines: "1* 2 1 " in " ".join(" ".join(lines).split()), 60)
        terminal.press("E")
        confirm_plan(terminal, "leader 1 → 2", "yes", "Elected the preferred leader for 1 partition")
        wait_until(lambda: real.client.topic("led")[0].leader == 2, WITHIN_S, "broker 2 leads")

        terminal.press("e")
        terminal.wait_for("Edit configs of", PATIENCE_S)
        terminal.type("retention.ms")
        terminal.wait_for("retention.ms is 2h", PATIENCE_S)
        terminal.press("tab", "right")
        terminal.wait_for("reset to inherited value", PATIENCE_S)
        terminal.press("ctrl+s")
        confirm_plan(terminal, "7200000", "yes", "retention.ms deleted")
        real.client.wait_for_settings("led", {})

        words = ("--move", "slow:0=1:3", "--throttle", "1000", "--execute", "--no-wait")
        real.done("partition", "reassign", *words)
        go(terminal, "reassignments", has("slow", "Reassignments  1 partition"))
        terminal.press("X")
        confirm_plan(terminal, "stops copying to 3", "yes", "Cancelled the reassignment of 1 partition")
        real.wait_for_replicas("slow", {0: {1, 2}})
        assert real.throttles() != {}
        terminal.wait_for("No reassignments are in progress", PATIENCE_S)
        terminal.press("T")
        confirm_plan(terminal, "bytes per second → none", "yes", "Removed the throttle")
        assert (real.throttles(), real.client.settings("slow")) == ({}, {})
    operations = [line["operation"] for line in real.audit() if line["phase"] == "intent"]
    assert operations == [
        "reassign", "elect-leaders", "alter-config", "reassign", "cancel-reassignment", "clear-throttle",
    ]  # fmt: skip


@pytest.mark.extended
def test_console_deletes_several_selected_topics_and_can_recreate_one_with_its_configs(real: Real) -> None:
    for name in ("batch.1", "batch.2", "batch.kept"):
        real.client.create(name, 2, 2, settings={"cleanup.policy": "compact"})
    with Terminal(ktui("-b", real.cluster.bootstrap_servers), columns=80, rows=24, env=real.env) as terminal:
        terminal.wait_for("● OK", 60)
        go(terminal, "topics batch", has("batch.1", "batch.2", "batch.kept"))
        terminal.press("space")
        terminal.wait_for("1 marked", PATIENCE_S)
        terminal.press("space")
        terminal.wait_for("2 marked", PATIENCE_S)
        terminal.press("ctrl+d")
        terminal.wait_for(has("batch.1", "batch.2", "delete 2 topics"), PATIENCE_S)
        terminal.type("delete 3 topics")
        terminal.press("enter")
        terminal.wait_for("Type the full phrase to confirm", PATIENCE_S)
        terminal.press("ctrl+u")
        confirm_plan(terminal, "Each topic's definition is saved", "delete 2 topics", "Deleted 2 topics")
        wait_until(lambda: not real.client.topic("batch.1"), WITHIN_S, "it is gone")
        assert set(real.client.metadata().topics) & {"batch.1", "batch.2", "batch.kept"} == {"batch.kept"}

        go(terminal, "recreate batch.2", has("batch.2", "compact"))
        terminal.press("ctrl+s")
        terminal.wait_for("[partitions]", PATIENCE_S)
    made = real.client.topic("batch.2")
    assert [len(seen.replicas) for seen in made.values()] == [2, 2]
    real.client.wait_for_settings("batch.2", {"cleanup.policy": "compact"})


@pytest.mark.extended
def test_console_can_reset_and_delete_the_offsets_of_a_group_and_then_delete_the_group(real: Real) -> None:
    group = Group(real)
    real.client.create(f"{group.topic}-kept")
    group.commit({(f"{group.topic}-kept", 0): 0})
    command = ktui("-b", real.cluster.bootstrap_servers)
    with Terminal(command, columns=80, rows=24, env=real.env) as terminal:
        terminal.wait_for("● OK", 60)
        go(terminal, f"group {group.name}", has(group.topic, "no members"))
        terminal.press("R")
        submit_form(terminal, "Reset offsets", "left")
        confirm_plan(terminal, "3 → 0", "yes", "Reset the offsets of")
        assert group.offsets() == {0: 0, 1: 2}

        terminal.press("D")
        confirm_plan(terminal, "→ none", group.name, "Deleted 2 offsets from group")
        assert group.offsets() == {}
        assert group.exists()

        terminal.press("ctrl+d")
        confirm_plan(terminal, "1 offset on 1 topic", group.name, f"Deleted group {group.name}")
    assert not group.exists()
    operations = [line["operation"] for line in real.audit() if line["phase"] == "intent"]
    assert operations == ["reset-offsets", "delete-group-offsets", "delete-group"]
