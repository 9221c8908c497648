"""The console in a pseudo-terminal: it never blocks on the network, and always restores the terminal."""

import os
import re
import signal
import sys
from collections.abc import Callable
from typing import Final

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.live_console import SCREENS, console_command, live, wait_for_title
from tests.support.clients.independent import wait_until
from tests.support.network import non_kafka_servers
from tests.support.network.non_kafka_servers import Forwarder, LocalServer
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.integration

TIMEOUT_S: Final = 3.0
ENDLESS_TIMEOUT_S: Final = 3600.0
"""A timeout so long that any code that waits for it fails the test."""
COLOUR: Final = re.compile(rb"\x1b\[(?:\d+;)*(?:3[0-8]|4[0-8]|9[0-7]|10[0-7])(?:;\d+)*m")
MANY_COLOURS: Final = re.compile(rb"\x1b\[(?:\d+;)*[34]8[;:]")


def leave(terminal: Terminal) -> None:
    """Quit, and check that the exit code is 0 and the terminal is restored."""
    terminal.press("q")
    assert terminal.wait_exit() == 0
    assert_restored(terminal)


def assert_restored(terminal: Terminal) -> None:
    """Check that the main screen is back, the cursor is visible and mouse reporting is off."""
    assert not terminal.emulator.is_alternate
    assert terminal.emulator.is_cursor_shown
    for mode in (b"1000", b"1003", b"1004", b"2004"):
        switched = [match[1] for match in re.finditer(rb"\x1b\[\?%s([hl])" % mode, terminal.raw)]
        assert switched[-1:] in ([], [b"l"]), f"mode {mode!r} was left on"


@pytest.mark.extended(unless=["web_server-*"])
@pytest.mark.parametrize(
    ("stranger", "message"),
    [
        (non_kafka_servers.black_hole, "no response within"),
        (non_kafka_servers.web_server, "HTTP"),
        (non_kafka_servers.tls_server, "TLS"),
    ],
)
def test_console_reports_an_error_and_retries_if_the_server_is_not_a_kafka_broker(
    stranger: Callable[[], LocalServer], message: str
) -> None:
    with stranger() as server:
        command = ktui("-b", server.address, "--timeout", str(TIMEOUT_S))
        with Terminal(command, columns=80, rows=24, keeps_bytes=True) as terminal:
            terminal.wait_for(server.address)
            terminal.wait_for(message)
            terminal.wait_for("NOT CONNECTED")
            tried = len(server.connected_at)
            wait_until(lambda: len(server.connected_at) > tried, SERVER_PATIENCE_S, "it is tried again")
            leave(terminal)


@pytest.mark.extended
def test_console_reports_a_closed_port_and_an_unresolvable_host() -> None:
    # The empty label fails in the IDNA codec, so no DNS server is queried.
    cases = (
        (non_kafka_servers.closed_port(), "refused"),
        ("no..such.invalid:9092", "name: does not resolve"),
    )
    for address, message in cases:
        with Terminal(ktui("-b", address), columns=80, rows=24, keeps_bytes=True) as terminal:
            terminal.wait_for(message)
            leave(terminal)


def test_console_opens_and_quits_even_if_the_server_never_responds() -> None:
    with non_kafka_servers.black_hole() as server:
        command = ktui("-b", server.address, "--timeout", str(ENDLESS_TIMEOUT_S))
        with Terminal(command, keeps_bytes=True) as terminal:
            terminal.wait_for("connecting…")
            leave(terminal)


@pytest.mark.extended
def test_hung_dns_lookup_does_not_block_the_console() -> None:
    program = (
        "import socket, sys, time; ask = socket.getaddrinfo\n"
        "def silent(*a, flags=0, **k):\n"
        "    return ask(*a, flags=flags, **k) if flags & socket.AI_NUMERICHOST else time.sleep(600)\n"
        "socket.getaddrinfo = silent; sys.argv = ['ktui', '-b', 'broker.example:9092', '--timeout', '3']\n"
        "from ktui.tui.cli import main; main()"
    )
    with Terminal([sys.executable, "-c", program], columns=80, rows=24, keeps_bytes=True) as terminal:
        terminal.wait_for("connecting…")
        terminal.wait_for("NOT CONNECTED")
        terminal.press("2")
        terminal.wait_for("Brokers")
        leave(terminal)


@pytest.mark.extended
def test_console_connects_automatically_once_the_cluster_is_reachable(cluster: Sandbox) -> None:
    with non_kafka_servers.black_hole() as taken:
        port = int(taken.address.rpartition(":")[2])
    address = f"127.0.0.1:{port}"
    with Terminal(ktui("-b", address), keeps_bytes=True) as terminal:
        terminal.wait_for("NOT CONNECTED")
        with Forwarder(cluster.bootstrap_servers.split(",")[0], port=port):
            terminal.wait_for("● OK", 60)
        leave(terminal)


@pytest.mark.extended
def test_console_reports_a_hung_broker_and_every_screen_still_opens(healed: Sandbox) -> None:
    with live(healed) as terminal:
        healed.inject_fault(FaultAction.HANG, "broker-1")
        visit_all(terminal)
        terminal.wait_for("▲")
        visit_all(terminal)
        leave(terminal)


@pytest.mark.extended
def test_console_shows_a_timeout_and_can_be_quit_if_the_bootstrap_broker_hangs(healed: Sandbox) -> None:
    healed.inject_fault(FaultAction.HANG, "broker-1")
    only = healed.bootstrap_servers.split(",")[0]
    with Terminal(
        ktui("-b", only, "--timeout", str(TIMEOUT_S)), columns=80, rows=24, keeps_bytes=True
    ) as terminal:
        terminal.wait_for("no response within")
        leave(terminal)


@pytest.mark.extended
@pytest.mark.zookeeper
def test_console_reports_the_outage_and_stays_responsive_after_zookeeper_is_killed(healed: Sandbox) -> None:
    assert healed.zookeeper is not None
    with live(healed) as terminal:
        healed.inject_fault(FaultAction.KILL, "zookeeper-1")
        terminal.wait_for("✕ ZooKeeper is not responding", 60)
        terminal.press("2")
        terminal.wait_for("Brokers", 2)
        leave(terminal)
    only = ktui("-z", healed.zookeeper, "--timeout", str(TIMEOUT_S))
    with Terminal(only, columns=80, rows=24, keeps_bytes=True) as terminal:
        terminal.wait_for("NOT CONNECTED")
        leave(terminal)


@pytest.mark.extended(unless=["combined-15-143"])
@pytest.mark.parametrize(("number", "code"), [(signal.SIGTERM, 143), (signal.SIGHUP, 129)])
def test_console_restores_the_terminal_and_exits_143_on_sigterm_or_129_on_sighup(
    cluster: Sandbox, number: signal.Signals, code: int
) -> None:
    with live(cluster) as terminal:
        terminal.signal(number)
        assert terminal.wait_exit(5) == code
        assert_restored(terminal)


@pytest.mark.extended
def test_ctrl_c_ends_the_console_with_exit_code_130(cluster: Sandbox) -> None:
    with live(cluster) as terminal:
        terminal.press("ctrl+c")
        assert terminal.wait_exit(5) == 130
        assert_restored(terminal)


@pytest.mark.extended
def test_terminal_hangup_ends_the_console(cluster: Sandbox) -> None:
    with live(cluster) as terminal:
        terminal.hang_up()
        assert terminal.wait_exit(10) == 129


@pytest.mark.extended
def test_console_exits_on_a_terminal_hangup_even_if_sighup_is_ignored(cluster: Sandbox) -> None:
    command = console_command(cluster)
    ignoring = f"import os, signal; signal.signal(signal.SIGHUP, signal.SIG_IGN); os.execv({command[0]!r}, {command!r})"
    with Terminal([sys.executable, "-c", ignoring], keeps_bytes=True) as terminal:
        terminal.wait_for("● OK", 60)
        terminal.hang_up()
        assert terminal.wait_exit(10) == 129


@pytest.mark.extended(unless=["options0-*"])
@pytest.mark.parametrize(
    ("options", "word"),
    [({"stdin": os.devnull}, "standard input"), ({"env": {"TERM": "dumb"}}, "TERM is dumb")],
)
def test_console_refuses_a_dumb_terminal_or_redirected_stdin(options: dict[str, object], word: str) -> None:
    with Terminal(ktui("-b", non_kafka_servers.closed_port()), **options) as terminal:  # type: ignore[arg-type]
        assert terminal.wait_exit() == 2
        assert terminal.shows(word)
        assert not terminal.shows("Traceback")


@pytest.mark.extended
def test_no_color_variable_disables_colour_output(cluster: Sandbox) -> None:
    with live(cluster, NO_COLOR="1") as terminal:
        visit_all(terminal)
        assert COLOUR.findall(bytes(terminal.raw)) == []
        assert terminal.emulator.colours() == {"default"}


@pytest.mark.extended
def test_console_uses_only_basic_colours_on_a_16_colour_terminal(cluster: Sandbox) -> None:
    with live(cluster, TERM="xterm") as terminal:
        visit_all(terminal)
        assert COLOUR.search(bytes(terminal.raw))
        assert MANY_COLOURS.findall(bytes(terminal.raw)) == []


@pytest.mark.extended
def test_every_screen_fits_in_an_80x24_terminal(cluster: Sandbox) -> None:
    with live(cluster, columns=80, rows=24) as terminal:
        visit_all(terminal)
        for key, title in (("n", "Create a topic"), ("?", "Help  Topics")):
            terminal.press("3")
            terminal.wait_for("Topics", 5)
            terminal.press(key)
            terminal.wait_for(title, 10)
            terminal.press("escape")
            terminal.wait_gone(title, 5)
        assert terminal.emulator.overflows == 0
        terminal.wait_for(lambda lines: "● OK" in lines[0] and "live" in lines[0] and "? help" in lines[-1])


@pytest.mark.extended
def test_header_and_footer_stay_visible_after_the_terminal_is_resized(cluster: Sandbox) -> None:
    with live(cluster, "--screen", "topics") as terminal:
        for columns, rows in ((60, 18), (200, 50), (80, 24)):
            terminal.resize(columns, rows)
            terminal.wait_for(lambda lines: "● OK" in lines[0] and "help" in lines[-1], 10)
            terminal.wait_for(lambda lines, width=columns: len(lines[0].rstrip()) == width, 10)  # type: ignore[misc]
        leave(terminal)


def visit_all(terminal: Terminal) -> None:
    """Show every screen once."""
    for key, title in SCREENS.items():
        terminal.press(key)
        wait_for_title(terminal, title)
