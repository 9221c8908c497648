"""Every command that prints a table or a plan, in a real terminal and with the production-like workload's names."""

import re
from collections.abc import Iterator
from contextlib import chdir

import click
import pytest

from ktui.tui.cli.examples import EXAMPLES
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.catalogue import GROUPS, ORDERS, TOPICS
from tests.support.production.commands import COMMANDS, LIVE_GROUP, cluster, resources, with_profile
from tests.support.production.workload import Workload
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]
WITHOUT_TABLES = (
    "completion", "connector describe", "connector validate", "demo", "events", "help", "produce", "record", "replay",
    "sandbox", "schema check", "schema diff", "schema show", "serve", "topic backup", "topic export", "watch",
)  # fmt: skip
UNBREAKABLE = re.compile(r" *(\S+|--[a-z-]+ \S+|\W*ktui [a-z-].*)")
"""A line with one word, one option and its value, or one command, which must survive being copied."""


@pytest.fixture(scope="module")
def env(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, str]]:
    directory = tmp_path_factory.mktemp("narrow")
    with (
        cluster(directory / "prod", brokers=2, connect_workers=1) as prod,
        cluster(directory / "standby", brokers=1) as standby,
        Workload(prod, seconds=1_800),
        resources(prod, standby, directory) as environment,
        chdir(directory),
    ):
        yield environment


def printed(command: list[str], columns: int, env: dict[str, str]) -> list[str]:
    with Terminal(ktui(*with_profile(command)), columns=columns, env=env, keeps_bytes=True) as terminal:
        terminal.wait_exit(SERVER_PATIENCE_S)
    return click.unstyle(terminal.raw.decode()).splitlines()


def test_no_command_is_left_out() -> None:
    covered = {" ".join(command[:length]) for command in COMMANDS for length in (0, 1, 2)}
    assert not [name for name in EXAMPLES if name not in covered and not name.startswith(WITHOUT_TABLES)]


@pytest.mark.parametrize("columns", [80, 120])
@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: " ".join(command[:2]))
def test_no_line_wraps(command: list[str], columns: int, env: dict[str, str]) -> None:
    lines = printed(command, columns, env)
    assert lines
    assert not re.search(r"--help\)|internal error", " ".join(lines)), lines
    assert not [line for line in lines if len(line) > columns and not UNBREAKABLE.fullmatch(line)]


def test_lists_show_every_name_in_full(env: dict[str, str]) -> None:
    for command, named in ((["topic", "list"], TOPICS), (["group", "list", "--lag"], GROUPS)):
        assert {each.name for each in named} <= set(" ".join(printed(command, 80, env)).split())


def test_group_with_twelve_partitions_and_two_members_fits_24_lines(env: dict[str, str]) -> None:
    lines = printed(["group", "describe", LIVE_GROUP], 80, env)
    owners = dict(re.findall(r" (\d+) +[\d,]+ +[\d,]+ +[\d,]+ .* ([AB])$", "\n".join(lines), re.MULTILINE))
    assert sorted(map(int, owners)) == list(range(ORDERS.partitions))
    assert set(owners.values()) == {"A", "B"}
    assert len(lines) <= 24
