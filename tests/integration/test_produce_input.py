"""Text that is typed or pasted reaches Kafka unchanged, as librdkafka reads it, and mistakes are caught before that."""

import json
import signal
import subprocess
import termios
import tty
from base64 import b64encode
from pathlib import Path
from random import Random

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.integration.produced_topics import OwnTopic, new_topic
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S as WITHIN_S
from tests.support.programs.terminal import Terminal
from tests.support.random_text import random_text

pytestmark = [pytest.mark.integration, pytest.mark.kraft]

DOCUMENT = '{\n  "id": 1\n}'
SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.extended) for seed in (1, 2))]


@pytest.fixture
def topic(cluster: Sandbox, tmp_path: Path) -> OwnTopic:
    return new_topic(cluster, tmp_path)


def start(topic: OwnTopic, *words: str) -> Terminal:
    return Terminal(topic.command(*words)[0], env={"XDG_STATE_HOME": str(topic.state)}, keeps_bytes=True)


def is_canonical(terminal: Terminal) -> bool:
    return bool(termios.tcgetattr(terminal._master)[tty.LFLAG] & termios.ICANON)


def paste(terminal: Terminal, text: str) -> None:
    """Paste as a terminal does, once the program has asked for bracketed pastes."""
    wait_until(lambda: b"\x1b[?2004h" in terminal.raw, WITHIN_S, "bracketed paste mode")
    terminal.type("\x1b[200~" + text.replace("\n", "\r") + "\x1b[201~")


def quoted(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


@pytest.mark.parametrize("seed", SEEDS)
def test_produce_writes_pasted_lines_unchanged(topic: OwnTopic, seed: int) -> None:
    chance = Random(seed)
    lines = [
        "first",
        *(random_text(chance, size) for size in (9, 4095, 4096, chance.randrange(20_000), 100_000)),
    ]
    with start(topic, "produce", topic.topic, "--partition", "0") as terminal:
        paste(terminal, "\n".join(lines) + "\n")
        terminal.type("x" * 6000 + "é\x7f\r\x04")
        assert (terminal.wait_exit(WITHIN_S), is_canonical(terminal)) == (0, True)
    assert [stored.value for stored in topic.read()] == [*map(str.encode, lines), b"x" * 6000]


@pytest.mark.parametrize("seed", SEEDS)
def test_form_writes_pasted_text_unchanged_and_the_filter_finds_only_that_key(
    topic: OwnTopic, seed: int
) -> None:
    chance = Random(seed)
    key = f"k\x1b]0;owned\x07\n{random_text(chance, 200)}"
    header = random_text(chance, 500)
    value = f"wanted\n{random_text(chance, 50_000)}\n{random_text(chance, 49_990)}\n"
    with start(topic, "--screen", "tail", "--topic", topic.topic) as terminal:
        terminal.wait_for("New records will appear here.", WITHIN_S)
        terminal.press_and_wait("P", "Produce a record", WITHIN_S)
        for text, keys in ((key, "\t\t"), (value, "\t"), (f"h={header}", "\u3000\x13")):
            paste(terminal, text)
            terminal.type(keys)
        terminal.wait_for("Written to", WITHIN_S)
        (stored,) = topic.read()
        assert (stored.key, stored.value) == (key.encode(), value.encode())
        assert stored.headers == (("h", f"{header}\u3000".encode()),)
        similar = ("".join(filter(str.isprintable, key)), key.splitlines()[0], " ".join(key.split()))
        topic.produce(
            "\n".join(json.dumps({"key": each, "value": "other"}) for each in similar).encode(), "--json"
        )
        terminal.wait_for("4 records", WITHIN_S)
        terminal.press("/")
        paste(terminal, f"key={quoted(key)}")
        terminal.press_and_wait("enter", "1 of 4 records", WITHIN_S)
        terminal.wait_for(lambda lines: "wanted" in str(lines) and "other" not in str(lines), WITHIN_S)
        assert b"\x1b]0;owned" not in terminal.raw


@pytest.mark.parametrize(
    ("ending", "code"),
    [
        ("\x03", 130),
        *(
            pytest.param(number, 128 + number, marks=pytest.mark.extended)
            for number in (signal.SIGTERM, signal.SIGHUP)
        ),
    ],
)
def test_interrupted_produce_restores_the_terminal_and_drops_the_unfinished_line(
    topic: OwnTopic, ending: str | int, code: int
) -> None:
    with start(topic, "produce", topic.topic) as terminal:
        paste(terminal, "unfinished")
        terminal.wait_for("unfinished", WITHIN_S)
        terminal.type(ending) if isinstance(ending, str) else terminal.signal(ending)
        assert (terminal.wait_exit(WITHIN_S), is_canonical(terminal)) == (code, True)
        assert terminal.raw.rfind(b"\x1b[?2004l") > terminal.raw.rfind(b"\x1b[?2004h")
    assert topic.read() == []


def test_line_that_the_terminal_cut_before_produce_started_is_refused(topic: OwnTopic) -> None:
    with start(topic, "produce", topic.topic) as terminal:
        terminal.type("x" * 6000 + "\r\x04")
        code = terminal.wait_exit(WITHIN_S)
        assert is_canonical(terminal)
    assert (code, [len(stored.value or b"") for stored in topic.read()]) in ((2, []), (0, [6000]))


@pytest.mark.parametrize(
    ("keys", "code", "count"), [("y\r", 3, 0), pytest.param("{}\r", 0, 4, marks=pytest.mark.extended)]
)
def test_indented_json_gets_a_question_that_the_paste_cannot_answer(
    topic: OwnTopic, keys: str, code: int, count: int
) -> None:
    with start(topic, "produce", topic.topic) as terminal:
        paste(terminal, f"{DOCUMENT}\n{topic.topic}\n")
        terminal.type("\x04")
        terminal.wait_for("to continue:", WITHIN_S)
        terminal.type(keys.format(topic.topic))
        assert (terminal.wait_exit(WITHIN_S), is_canonical(terminal)) == (code, True)
    assert len(topic.read()) == count


def test_single_record_keeps_the_whole_input_and_a_schema_needs_confirmation(
    topic: OwnTopic, monkeypatch: pytest.MonkeyPatch
) -> None:
    data = b"\xef\xbb\xbf" + Random(0).randbytes(300_000) + b"\r\n\r"
    with StubRegistry() as registry:
        registry.add_subject(f"{topic.topic}-value", '"string"')
        monkeypatch.setenv("KTUI_SCHEMA_REGISTRY", registry.url)
        assert topic.produce(data, "--single-record").returncode == 3
        done = topic.produce(data, "--single-record", "--confirm", topic.topic)
    assert (done.returncode, done.stderr.count("--schema-registry")) == (0, 1)
    assert [stored.value for stored in topic.read()] == [data]


@pytest.mark.extended
def test_form_writes_plain_text_to_a_topic_with_a_schema_only_when_sent_again(topic: OwnTopic) -> None:
    words = ("--screen", "tail", "--topic", topic.topic, "--schema-registry")
    with StubRegistry() as registry, start(topic, *words, registry.url) as terminal:
        registry.add_subject(f"{topic.topic}-value", '"string"')
        terminal.wait_for("New records will appear here.", WITHIN_S)
        terminal.press_and_wait("P", "Produce a record", WITHIN_S)
        terminal.press_and_wait("ctrl+s", "has a schema", WITHIN_S)
        assert topic.read() == []
        terminal.press_and_wait("ctrl+s", "Written to", WITHIN_S)


def test_repeated_key_matches_any_of_the_keys(topic: OwnTopic) -> None:
    topic.produce(b"a:1\nb:2\nc:3\n", "--key-separator", ":")
    command, env = topic.command("tail", topic.topic, "--key", "a", "--key", "c", "--fields", "value")
    assert sorted(subprocess.check_output(command, env=env, timeout=WITHIN_S).split()) == [b"1", b"3"]


def test_text_key_among_long_keys_needs_a_confirmation_in_a_pipe_and_on_a_terminal(topic: OwnTopic) -> None:
    keys = (b64encode(number.to_bytes(8)).decode() for number in range(1_000, 1_040))
    topic.produce(
        "\n".join(json.dumps({"key": {"base64": key}, "value": "v"}) for key in keys).encode(), "--json"
    )
    stopped = topic.produce(b"no\n", "--key", "1007")
    assert (stopped.returncode, "are binary" in stopped.stderr) == (3, True)
    topic.produce(b"piped\n", "--key", "1007", "--confirm", topic.topic)
    with start(topic, "produce", topic.topic, "--key", "1007") as terminal:
        terminal.wait_for("are binary", WITHIN_S)
        paste(terminal, "typed\n")
        terminal.wait_for("to continue", WITHIN_S)
        terminal.type(f"{topic.topic}\r")
        wait_until(lambda: b"typed" in [stored.value for stored in topic.read()], WITHIN_S, "the record")
        terminal.type("\x04")
        assert terminal.wait_exit(WITHIN_S) == 0
    assert [stored.value for stored in topic.read() if stored.key == b"1007"] == [b"piped", b"typed"]
