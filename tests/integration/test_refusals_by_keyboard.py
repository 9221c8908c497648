"""The console reports a refused change at its key or in its dialog, and changes nothing."""

import json
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final
from uuid import uuid4

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.keyboard_steps import PATIENCE_S, confirm_plan, go, has, submit_form
from tests.integration.real import WITHIN_S, Real
from tests.integration.topic_checks import try_create_topic
from tests.support.clients.independent import PlainZooKeeper, wait_until
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]

CLUSTER: Final = "till"
"""The name of the profile."""
SOON_LOCKED: Final = """
from ktui.tui.cli import main
from ktui.tui.dialogs import unlock
unlock.UNLOCKED_S = 8
main()
"""
"""Runs the console with an unlock period of seconds instead of minutes."""


@dataclass(frozen=True)
class FilledTopic:
    """A topic with five records, and the console on a profile of its cluster."""

    real: Real
    topic: str

    def console(self, *, command: Sequence[str] | None = None, **profile: object) -> Terminal:
        settings = {"bootstrap_servers": [self.real.cluster.bootstrap_servers], **profile}
        config = self.real.state / "config"
        (config / "ktui").mkdir(parents=True, exist_ok=True)
        # String lists, strings and booleans have the same syntax in JSON and TOML.
        lines = [f"{key} = {json.dumps(value)}" for key, value in settings.items()]
        (config / "ktui" / "config.toml").write_text("\n".join([f"[profiles.{CLUSTER}]", *lines]))
        words = [*(command or ktui()), "-p", CLUSTER, "--topic", self.topic]
        return Terminal(words, columns=120, rows=30, env={**self.real.env, "XDG_CONFIG_HOME": str(config)})

    def is_untouched(self) -> bool:
        client = self.real.client
        return (len(client.topic(self.topic)), client.settings(self.topic), self.real.bounds(self.topic)) == (
            1, {}, (0, 5),
        )  # fmt: skip

    @property
    def has_sent_nothing(self) -> bool:
        """Whether the audit log has no intent, so that no change was sent."""
        path = self.real.state / "ktui" / "audit.jsonl"
        return not path.exists() or all(line["phase"] == "refused" for line in self.real.audit())


@pytest.fixture
def filled(cluster: Sandbox, tmp_path: Path) -> Iterator[FilledTopic]:
    made = FilledTopic(Real.of(cluster, tmp_path), f"kept-{uuid4().hex[:6]}")
    made.real.client.create(made.topic, assignment=[[1, 2]])
    made.real.produce(made.topic, 5)
    yield made
    made.real.client.delete(made.topic)


def wait_until_ready(terminal: Terminal) -> None:
    terminal.wait_for(has("[partitions]", "live"), 60)


def test_read_only_console_refuses_every_change(filled: FilledTopic) -> None:
    with filled.console(read_only=True) as terminal:
        wait_until_ready(terminal)
        assert terminal.shows("read-only")
        for key in ("n", "+", "e", "M", "E", "L", "ctrl+d"):
            terminal.press(key)
        terminal.wait_for("This console is read-only.", PATIENCE_S)
        terminal.press(":")
        terminal.type(f"delete-records {filled.topic}")
        terminal.press("enter")
        terminal.wait_gone(lambda lines: lines[-2].startswith(":"), PATIENCE_S)
        assert not terminal.shows("╭")
    assert filled.is_untouched()
    assert filled.has_sent_nothing


def test_console_refuses_changes_to_a_production_cluster_until_the_cluster_name_is_typed(
    filled: FilledTopic,
) -> None:
    with filled.console(environment="production") as terminal:
        wait_until_ready(terminal)
        terminal.press("ctrl+d")
        terminal.wait_for("Changes are locked. Press L to unlock them.", PATIENCE_S)
        assert not terminal.shows("╭")
        terminal.press("L")
        terminal.wait_for("Type the cluster name", PATIENCE_S)
        terminal.type(CLUSTER[:-1])
        terminal.press("enter")
        terminal.wait_for("Type the full name to confirm", PATIENCE_S)
        terminal.type(CLUSTER[-1])
        terminal.press("enter")
        terminal.wait_for("UNLOCKED", PATIENCE_S)
        assert filled.is_untouched()
        assert filled.has_sent_nothing
        terminal.press("+")
        submit_form(terminal, "Add partitions: ", "2")
        confirm_plan(terminal, "1 → 2", "yes", "now has 2 partitions")
        wait_until(lambda: len(filled.real.client.topic(filled.topic)) == 2, WITHIN_S, "two partitions")
        terminal.press("L")
        terminal.wait_gone("UNLOCKED", PATIENCE_S)
        terminal.press("ctrl+d")
        terminal.wait_for("Changes are locked. Press L to unlock them.", PATIENCE_S)


def test_console_locks_a_production_cluster_against_changes_again_when_the_unlock_expires(
    filled: FilledTopic,
) -> None:
    with filled.console(command=[sys.executable, "-c", SOON_LOCKED], environment="production") as terminal:
        wait_until_ready(terminal)
        terminal.press("L")
        terminal.wait_for("Type the cluster name", PATIENCE_S)
        terminal.type(CLUSTER)
        terminal.press("enter")
        terminal.wait_for("UNLOCKED", PATIENCE_S)
        terminal.wait_gone("UNLOCKED", PATIENCE_S)
        terminal.press("ctrl+d")
        terminal.wait_for("Changes are locked. Press L to unlock them.", PATIENCE_S)
        assert not terminal.shows("╭")
    assert filled.is_untouched()


def test_console_refuses_changes_to_a_protected_topic(filled: FilledTopic) -> None:
    with filled.console(protected_topics=["kept-*"]) as terminal:
        wait_until_ready(terminal)
        terminal.press("ctrl+d")
        terminal.wait_for("is protected by the pattern 'kept-*'", PATIENCE_S)
        terminal.wait_for("Delete (refused)", PATIENCE_S)
        terminal.press("escape")
        terminal.wait_gone("╭", PATIENCE_S)
        terminal.press("+")
        submit_form(terminal, "Add partitions: ", "3")
        terminal.wait_for("is protected by the pattern 'kept-*'", PATIENCE_S)
    assert filled.is_untouched()
    assert filled.has_sent_nothing


def test_console_refuses_to_connect_if_the_cluster_id_differs_from_the_expected_id(
    filled: FilledTopic,
) -> None:
    with filled.console(expect_cluster_id="other") as terminal:
        terminal.wait_for("not other as", 60)
        go(terminal, f"delete {filled.topic}", "Not connected to the cluster yet.")
        terminal.wait_for(has("NOT CONNECTED", "Nothing has been loaded yet."), PATIENCE_S)
    assert filled.is_untouched()
    assert filled.has_sent_nothing


def test_topic_recreated_while_the_delete_dialog_is_open_is_not_deleted(filled: FilledTopic) -> None:
    client = filled.real.client
    with filled.console() as terminal:
        wait_until_ready(terminal)
        terminal.press("ctrl+d")
        terminal.wait_for("records will be lost", PATIENCE_S)
        client.delete(filled.topic)
        wait_until(lambda: try_create_topic(client, filled.topic, 2), WITHIN_S, "made anew")
        terminal.type(filled.topic)
        terminal.wait_for(f"> {filled.topic}", PATIENCE_S)
        terminal.press("enter")
        terminal.wait_for("meantime", PATIENCE_S)
    assert len(client.topic(filled.topic)) == 2


@pytest.mark.zookeeper
def test_console_reports_a_topic_deletion_as_queued_while_a_broker_with_a_replica_is_down(
    healed: Sandbox, tmp_path: Path
) -> None:
    real = Real.of(healed, tmp_path)
    real.client.create("stuck", assignment=[[1, 2], [3, 1]])
    healed.inject_fault(FaultAction.STOP, "broker-2")
    ensemble = str(healed.zookeeper)
    command = ktui("-b", healed.bootstrap_servers, "-z", ensemble, "--topic", "stuck")
    with (
        PlainZooKeeper(ensemble) as plain,
        Terminal(command, columns=120, rows=36, env=real.env) as terminal,
    ):
        terminal.wait_for("2/3 brokers", 60)
        terminal.press("ctrl+d")
        terminal.wait_for("The deletion will be queued", PATIENCE_S)
        terminal.type("stuck")
        terminal.wait_for("> stuck", PATIENCE_S)
        terminal.press("enter")
        terminal.wait_for("The deletion of stuck is queued", PATIENCE_S)
        assert not terminal.shows("Deleted stuck")
        terminal.press("escape")
        terminal.wait_gone("╭", PATIENCE_S)
        go(terminal, "problems", has("stuck is pending deletion", "broker 2 is down"))
        assert "stuck" in plain.queued_deletions()
        healed.inject_fault(FaultAction.RESTART, "broker-2")
        wait_until(lambda: "stuck" not in plain.queued_deletions(), WITHIN_S, "it finishes by itself")
        terminal.wait_gone("stuck", PATIENCE_S)
