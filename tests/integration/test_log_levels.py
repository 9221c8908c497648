"""Broker log levels on real brokers: Log4j 2 in KRaft mode, and reload4j in ZooKeeper mode."""

import json
import signal
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from subprocess import run
from typing import Final

import pytest

from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.single_node import SingleNode, single_node
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]

PARENT: Final = "kafka"
LOGGER: Final = "kafka.server.ReplicaManager"
RESTORED: Final = f"Restored {LOGGER} on broker 1 to its parent's level."
LOG4J2: Final = (
    f"rootLogger.level=INFO\nlogger.a.name={PARENT}\nlogger.a.level=INFO\nlogger.b.name={LOGGER}\n"
)
"""The sandbox's Kafka 4 logs through slf4j-simple, so Log4j 2 knows only the loggers in its config."""


def start_node(mode: SandboxMode, folder: Path) -> AbstractContextManager[SingleNode]:
    resources = folder / "resources"
    resources.mkdir()
    (resources / "log4j2.properties").write_text(LOG4J2)
    (resources / "log4j.properties").write_text("log4j.rootLogger=INFO\n")
    return single_node(mode, folder, more_on_class_path=(resources,))


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
    ],
)
def node(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SingleNode]:
    with start_node(request.param, tmp_path_factory.mktemp("log-levels")) as started:
        yield started


def command(node: SingleNode, *words: str) -> list[str]:
    return ktui("broker", "log-level", "1", *words, "-b", node.inner)


def output(node: SingleNode, *words: str) -> str:
    ran = run(command(node, *words), capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=False)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


def level(node: SingleNode) -> str:
    loggers = json.loads(output(node, LOGGER.lower(), "--json"))["loggers"]
    return str(next(logger["level"] for logger in loggers if logger["name"] == LOGGER))


def set_in_console(console: Terminal) -> None:
    console.wait_for("Brokers  1 known", SERVER_PATIENCE_S)
    console.press("V")
    console.wait_for("loggers")
    console.type(f"/{LOGGER}")
    console.press("enter")
    console.wait_for("e set level")
    console.press("e")
    console.wait_for("Restore after")
    console.press("ctrl+s")
    console.wait_for("INFO → DEBUG")
    console.type("yes")
    console.press("enter")
    console.wait_for("in 9m, to its parent's level")


def test_logger_inherits_its_level_again_after_a_temporary_log_level_expires(node: SingleNode) -> None:
    assert output(node, LOGGER, "debug", "--for", "1s").splitlines() == [
        f"Set {LOGGER} on broker 1 to DEBUG for 1s.",
        RESTORED,
    ]
    parent = PARENT if PARENT in output(node).split() else "root"
    output(node, parent, "WARN")
    assert level(node) == "WARN"
    output(node, parent, "INFO")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_log_level_command_restores_the_previous_level_on_a_signal(node: SingleNode, number: int) -> None:
    with Terminal(command(node, LOGGER, "DEBUG", "--for", "1h")) as shell:
        shell.wait_for("waiting to restore", SERVER_PATIENCE_S)
        assert level(node) == "DEBUG"
        shell.signal(number)
        assert shell.wait_exit(SERVER_PATIENCE_S) == 128 + number
        shell.wait_for(RESTORED)
    assert level(node) == "INFO"


@pytest.mark.parametrize("ending", ["quit", "terminate", "hang-up"])
def test_console_restores_the_log_level_on_every_kind_of_exit(node: SingleNode, ending: str) -> None:
    with Terminal(ktui("-b", node.inner, "--screen", "brokers"), columns=160) as console:
        set_in_console(console)
        assert level(node) == "DEBUG"
        if ending == "quit":
            console.type(":quit")
            console.press("enter")
        elif ending == "terminate":
            console.signal(signal.SIGTERM)
        else:
            console.hang_up()
        console.wait_exit(SERVER_PATIENCE_S)
        if ending != "hang-up":
            console.wait_for(RESTORED)
    assert level(node) == "INFO"


@pytest.mark.kraft
def test_manual_command_to_restore_the_log_level_is_printed_if_the_broker_is_down_at_exit(
    tmp_path: Path,
) -> None:
    with ExitStack() as terminals:
        with start_node(SandboxMode.KRAFT, tmp_path) as node:
            console = terminals.enter_context(
                Terminal(ktui("-b", node.inner, "--screen", "brokers"), columns=500)
            )
            set_in_console(console)
            shell = terminals.enter_context(
                Terminal(command(node, "root", "WARN", "--for", "1h"), columns=500)
            )
            shell.wait_for("waiting to restore", SERVER_PATIENCE_S)
        for program, arguments in ((shell, "root INFO"), (console, f"{LOGGER} INHERIT")):
            program.signal(signal.SIGTERM)
            assert program.wait_exit(SERVER_PATIENCE_S) == 143
            program.wait_for(
                f"To restore it, run: ktui broker log-level 1 {arguments} --bootstrap-server {node.inner}"
            )
