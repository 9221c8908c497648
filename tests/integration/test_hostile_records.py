"""The bytes that reach a terminal while it shows hostile records from real clusters."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.programs.terminal import Terminal, ktui
from tests.support.tails import TrackingProducer

pytestmark = pytest.mark.integration
WITHIN_S: Final = 60.0
CONTROL_SEQUENCES: Final = (
    "\x1b]0;owned\x07\x1b[2J\x1b[31mred\x1b]52;c;b3duZWQ=\x07\x1bP+q\x1b\\\x9b5n\x9d8;;http://owned\x9c"
    "\x1b[6n\x1b[?1049l\x1bc\r\n\t\b\x7f\x00\u202edesrever\u2066\u200f\u2028\ufeff\U000e0041"
).encode()
NOT_UTF8: Final = b"\xff\xfe\x80\x1b[5m\xc3("
OWN_CONTROL: Final = re.compile(
    r"""\x1b\[(?:\?[0-9;]+(?:[hl]|\$p)      # modes: set, reset, asked for
    |[0-9;:]*[mHJKABCDGdsu]                 # colours and the cursor
    |[>=<?][0-9;]*u|[ ]q|>[0-9]*q           # the protocol of keys
    |6n                                     # whether the terminal has taken in all before it
    |(?:18|22|23);?[0-9]*t)                 # its own title is kept aside
    |\x1b[78=>]|\x1b\(B
    |\x1b\]22;[a-z-]*\x07                   # the shape of the mouse pointer""",
    re.VERBOSE,
)
"""The control sequences that Textual itself sends."""
CONTROL_CHARACTER: Final = re.compile(
    "[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u200b-\u200f\u2028-\u202e\u2066-\u2069\ufeff\U000e0041]"
)
Topics = Callable[..., str]


@pytest.fixture
def topic(cluster: Sandbox, new_topic: Topics) -> str:
    """One hostile record in each part of a record, and a large one."""
    name = new_topic(1, 1, max_message_bytes="30000000")
    pen = TrackingProducer(cluster.bootstrap_servers, name, **{"compression.type": "lz4"})
    header = (CONTROL_SEQUENCES.decode("utf-8").replace("\x00", ""), CONTROL_SEQUENCES)
    pen.write(CONTROL_SEQUENCES, CONTROL_SEQUENCES, [header, ("raw", NOT_UTF8), ("none", None)])
    pen.write(NOT_UTF8, NOT_UTF8)
    pen.write(b"json", b'{"a": "' + CONTROL_SEQUENCES.replace(b"\x00", b"").replace(b"\r\n\t\b", b"") + b'"}')
    many = [(f"h{number}", CONTROL_SEQUENCES) for number in range(1_000)]
    pen.write(b"large", b"0123456789abcdef" * 1_250_000 + CONTROL_SEQUENCES, many)
    pen.write(b"last", b"plain")
    pen.flush()
    return name


def assert_sanitized(data: bytes) -> None:
    """Check that the output is UTF-8 and has no control characters apart from Textual's own sequences."""
    text = data.decode()
    rest = OWN_CONTROL.sub("", text)
    found = CONTROL_CHARACTER.search(rest)
    assert found is None, repr(rest[max(0, found.start() - 80) : found.end() + 80])


def test_control_characters_in_records_never_reach_the_terminal(
    cluster: Sandbox, topic: str, tmp_path: Path
) -> None:
    command = ktui("-b", cluster.bootstrap_servers, "--screen", "tail", "--topic", topic)
    with Terminal(
        command, columns=100, rows=30, keeps_bytes=True, env={"XDG_STATE_HOME": str(tmp_path)}
    ) as terminal:
        terminal.wait_for("plain", WITHIN_S)
        terminal.wait_for("\\xff\\xfe\\x80", WITHIN_S)
        terminal.wait_for("\\x1b]0;owned", WITHIN_S)
        terminal.press("g", "enter")
        terminal.wait_for("offset 0", WITHIN_S)
        terminal.wait_for("headers", WITHIN_S)
        for mode in ("[text]", "[hex]", "[pretty]"):
            terminal.press("tab")
            terminal.wait_for(mode, WITHIN_S)
        for offset in (1, 2):
            terminal.press("right")
            terminal.wait_for(f"offset {offset}", WITHIN_S)
        terminal.press("right")
        terminal.wait_for("19 MiB", WITHIN_S)
        terminal.wait_for("1,000", WITHIN_S)
        terminal.wait_for("press a to show all", WITHIN_S)
        terminal.press("a")
        terminal.wait_gone("press a to show all", WITHIN_S)
        terminal.wait_for("press ^e to export all", WITHIN_S)
        # With a start of the user's choice, a filter searches the buffer instead of reading further back.
        terminal.press("escape", ":")
        terminal.type("from -100")
        terminal.press("enter")
        terminal.wait_for("5 records: last 100 per partition", WITHIN_S)
        terminal.press("/")
        terminal.type("value*=owned")
        terminal.press("enter")
        terminal.wait_for("2 of 5 records", WITHIN_S)
        terminal.wait_for("so 1 could not be searched in full", WITHIN_S)
        terminal.press(":")
        terminal.type("from earliest")
        terminal.press("enter")
        terminal.wait_for("3 of 5 records", WITHIN_S)
        terminal.press("q", "q")
        terminal.wait_exit(20)
        data = bytes(terminal.raw)
    assert_sanitized(data)
    assert b"owned" in data


@pytest.mark.extended
def test_tail_screen_shows_only_the_remaining_records_after_older_records_are_deleted(
    cluster: Sandbox, new_topic: Topics, tmp_path: Path
) -> None:
    empty = new_topic(1, 1)
    late = new_topic(1, 1, cleanup_policy="compact,delete")
    pen = TrackingProducer(cluster.bootstrap_servers, late)
    for number in range(60):
        pen.write(b"k%d" % (number % 3), b"value-%d" % number)
    pen.flush()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
    admin.delete_records([TopicPartition(late, 0, 50)])[TopicPartition(late, 0)].result(20)
    command = ktui("-b", cluster.bootstrap_servers, "--screen", "tail", "--topic", empty)
    with Terminal(command, columns=80, rows=24, env={"XDG_STATE_HOME": str(tmp_path)}) as terminal:
        terminal.wait_for("New records will appear here.", WITHIN_S)
        terminal.press(":")
        terminal.type(f"tail {late}")
        terminal.press("enter")
        terminal.wait_for("value-59", WITHIN_S)
        terminal.wait_for("10 records", WITHIN_S)
        terminal.press(":")
        terminal.type("from earliest")
        terminal.press("enter")
        terminal.wait_for("from earliest", WITHIN_S)
        terminal.wait_for("10 records", WITHIN_S)
        assert not terminal.shows("value-49")
