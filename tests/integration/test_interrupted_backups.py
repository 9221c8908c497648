"""Real restores and backups, interrupted in every way: what ktui reports and what remains."""

import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.backups import create
from tests.integration.real import Real
from tests.integration.single_node import SingleNode, single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.network.cutting_proxy import CuttingProxy
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.tui.application.interruptions import SIGNALS, WAYS, leave, report_contains

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SingleNode]:
    with single_node(SandboxMode.KRAFT, tmp_path_factory.mktemp("node"), {}, is_outer_elsewhere=True) as made:
        yield made


@pytest.fixture(scope="module")
def proxy(node: SingleNode) -> Iterator[CuttingProxy]:
    with CuttingProxy(int(node.outer.rpartition(":")[2]), node.outer_port) as made:
        yield made


@pytest.fixture
def real(node: SingleNode, proxy: CuttingProxy, tmp_path: Path) -> Real:
    proxy.light()
    return Real(node, tmp_path, Librdkafka(node.inner))  # type: ignore[arg-type]


@pytest.fixture
def topic(real: Real) -> str:
    name = create(real)
    real.produce(name, 10)
    return name


def start(real: Real, node: SingleNode, *words: str) -> Terminal:
    command = ktui(*words, "-b", node.outer, "--timeout", "120")
    return Terminal(command, columns=120, rows=40, env=real.env)


def drive(terminal: Terminal, proxy: CuttingProxy, held: ApiKey, *steps: tuple[str, str]) -> None:
    """Type the keys of each step once its text is shown, and wait until the work is stuck at the held request."""
    proxy.hold(held)
    for shown, keys in steps:
        terminal.wait_for(shown, SERVER_PATIENCE_S)
        terminal.type(keys)
    wait_until(lambda: proxy.is_holding, SERVER_PATIENCE_S, "the work has begun")


def wait_for_partial_file(real: Real) -> None:
    wait_until(lambda: any(real.state.glob("*.partial")), SERVER_PATIENCE_S, "the backup has opened its file")


def interrupt(terminal: Terminal, way: str, message: str) -> None:
    """Send the running change to the background, leave, and wait for the message."""
    terminal.press("escape")
    terminal.wait_gone("Continue in background")
    leave(terminal, way)
    terminal.wait_for(report_contains(message))
    if way != "switch":
        assert terminal.wait_exit() == WAYS[way]


@pytest.mark.parametrize("way", WAYS)
def test_interrupted_restore_warns_that_the_target_topic_may_be_missing_records(
    real: Real, node: SingleNode, proxy: CuttingProxy, topic: str, way: str
) -> None:
    file = str(real.state / "topic.gz")
    target = f"{topic}-v2"
    real.done("topic", "backup", topic, file)
    steps = (("Overview", ":restore\r"), ("Backup file", f"{file}\t{target}\x13"), ("a new topic", "yes\r"))
    with start(real, node) as terminal:
        drive(terminal, proxy, ApiKey.PRODUCE, *steps)
        interrupt(terminal, way, f"{target} may lack")
    proxy.light()
    assert (real.bounds(target), real.audit()[-1]["outcome"]) == ((0, 0), "unknown")
    real.produce(target, 1)
    again = ("topic", "restore", file, "--as", target, "--execute")
    refused = real.ktui(*again)
    assert (refused.returncode, f"was interrupted: {target} may lack" in refused.stderr) == (3, True)


@pytest.mark.parametrize("way", WAYS)
def test_topic_is_kept_if_the_backup_that_precedes_its_deletion_is_interrupted(
    real: Real, node: SingleNode, proxy: CuttingProxy, topic: str, way: str
) -> None:
    steps = (
        (topic, f":delete {topic}\r"),
        ("back up first", "\x13"),
        ("Directory", f"\x15{real.state}\x13"),
        ("would be lost", f"{topic}\r"),
    )
    with start(real, node, "--screen", "topics") as terminal:
        drive(terminal, proxy, ApiKey.FETCH, *steps)
        wait_for_partial_file(real)
        interrupt(terminal, way, f"{topic} was not deleted")
    assert (list(real.state.glob(f"{topic}*")), real.bounds(topic)) == ([], (0, 10))


@pytest.mark.parametrize("number", SIGNALS.values(), ids=list(SIGNALS))
@pytest.mark.parametrize("is_console", [True, False], ids=["console", "command"])
def test_backup_interrupted_by_a_signal_is_reported_and_leaves_no_file(
    real: Real, node: SingleNode, proxy: CuttingProxy, topic: str, is_console: bool, number: signal.Signals
) -> None:
    """The console's progress dialog stays open during a backup, so only a signal can leave it."""
    command = ("topic", "backup", topic, str(real.state / "topic.gz"))
    steps = ((topic, f":backup {topic}\r"), ("Rate limit", f"\x15{command[-1]}\x13")) if is_console else ()
    with start(real, node, *(("--screen", "topics") if is_console else command)) as terminal:
        drive(terminal, proxy, ApiKey.FETCH, *steps)
        wait_for_partial_file(real)
        terminal.signal(number)
        assert terminal.wait_exit() == 128 + number
        assert terminal.shows(report_contains(f"no backup of {topic} was written"))
    assert list(real.state.glob("topic.gz*")) == []
    proxy.light()
    again = real.ktui(*command)
    assert (again.returncode, "was interrupted: no backup" in again.stderr) == (0, True)
    assert list((real.state / "ktui" / "interrupted").iterdir()) == []
