"""On a terminal, a suggested change names the cluster that it is meant for."""

from __future__ import annotations

import shlex
from unittest.mock import Mock

import click
import pytest

from ktui.adapters.changes.reassignments.batched.journal import RESUME_COMMAND
from ktui.adapters.changes.reassignments.throttle import CLEAR_THROTTLE_COMMAND
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import Address
from ktui.adapters.problems.model import SuggestedAction
from ktui.tui.cli._suggested_commands import name_cluster
from ktui.tui.cli.cluster import status_problems
from ktui.tui.cli.context_keys import TARGET
from ktui.tui.cli.exits import print_error
from ktui.tui.text._voter_steps import replace_voter_steps

STAGING = ConnectionConfig(name="eu staging")
OPTIONS = " --profile 'eu staging'"


@pytest.fixture
def terminal(monkeypatch):
    monkeypatch.setattr("os.get_terminal_size", lambda _: Mock(columns=500))
    monkeypatch.delenv("COLUMNS", raising=False)


def printed(message: str, capfd) -> str:
    with click.Context(click.Command("ktui")) as context:
        context.meta[TARGET] = STAGING
        print_error(message)
    return capfd.readouterr().err.removeprefix("ktui: ").rstrip("\n")


@pytest.mark.parametrize(
    "command",
    [
        CLEAR_THROTTLE_COMMAND,
        RESUME_COMMAND,
        "ktui partition cancel --all",
        "ktui partition elect orders.v1 payments",
        "ktui partition reassign --from-broker 12",
        "ktui partition reassign --assignment t:0=1:2 --assignment t:1=2:1",
        "ktui config delete --broker 12 log.retention.ms",
        *replace_voter_steps(103, "b8tRS7h4TJ2Vt43Dp85v2A"),
    ],
)
def test_suggested_change_names_the_cluster_once(command, terminal, capfd):
    named = printed(command, capfd)
    assert shlex.split(named) == [*command.split(), "--profile", "eu staging"]
    assert printed(named, capfd) == named


def test_options_precede_the_punctuation(terminal, capfd):
    text = "Run `ktui partition cancel --all{0}`, then ktui partition balance --resume{0}."
    assert printed(text.format(""), capfd) == text.format(OPTIONS)


def test_cluster_can_be_named_by_its_controllers(terminal):
    target = ConnectionConfig(bootstrap_controllers=(Address("127.0.0.1", 9093),))
    step = name_cluster("ktui quorum add 3 --execute", target=target)
    assert step.split()[-2:] == ["--bootstrap-controller", "127.0.0.1:9093"]


def test_piped_note_is_unchanged(capfd):
    assert printed(CLEAR_THROTTLE_COMMAND, capfd) == CLEAR_THROTTLE_COMMAND


def test_status_names_the_cluster_in_both_steps_that_replace_a_voter(terminal):
    problem = Mock(next=SuggestedAction.REPLACE_VOTER, about=Mock(controller=103, directory_id="abc"))
    assert status_problems._next_step(problem, STAGING).count(f"--execute{OPTIONS}") == 2
