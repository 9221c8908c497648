"""Topics created and deleted by keyboard, on clusters that create topics automatically."""

import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import Consumer

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.command_bar import type_into_bar
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.integration

KINDS: Final = [
    pytest.param(SandboxMode.KRAFT, marks=pytest.mark.kraft, id="kraft"),
    pytest.param(SandboxMode.ZOOKEEPER, marks=pytest.mark.zookeeper, id="zookeeper"),
]
BROKERS: Final = 2
FORM: Final = "Create a topic"
DIALOG: Final = "Delete a topic"
RETURNS_S: Final = 6.0
"""Several cycles of every console poll, which is long enough for a topic to be auto-created."""


@dataclass(frozen=True)
class WatchedCluster:
    """A cluster with a librdkafka client, on which consoles can be opened."""

    sandbox: Sandbox
    client: Librdkafka

    def console(self) -> Terminal:
        zookeeper = ["-z", self.sandbox.zookeeper] if self.sandbox.zookeeper else []
        command = ktui("-b", self.sandbox.bootstrap_servers, *zookeeper, "--screen", "topics")
        return Terminal(command, columns=100, rows=34)

    def topics(self) -> frozenset[str]:
        return self.client.metadata().topics


@pytest.fixture(scope="module", params=KINDS)
def watched(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[WatchedCluster]:
    properties = {"auto.create.topics.enable": "true"}
    folder = tmp_path_factory.mktemp("keyboard")
    is_combined = request.param is SandboxMode.KRAFT
    spec = SandboxSpec(request.param, folder, BROKERS, 1, properties, is_combined=is_combined)
    with running_sandbox(spec) as sandbox:
        yield WatchedCluster(sandbox, Librdkafka(sandbox.bootstrap_servers))


@pytest.fixture
def console(watched: WatchedCluster) -> Iterator[Terminal]:
    """Open the Topics screen and wait until it is live."""
    with watched.console() as terminal:
        terminal.wait_for("OK", 60)  # The groups need not be known.
        terminal.wait_for("live", 30)
        yield terminal


def new_name() -> str:
    return f"keys-{uuid4().hex[:8]}"


def field_end(terminal: Terminal, row: int, start: int) -> int:
    """Return the column at which an input ends. A short input has its hint beside it, on the box's background."""
    backgrounds = terminal.emulator.backgrounds(row)
    return backgrounds.index(backgrounds[start - 1], start + 1)


def has_focus(terminal: Terminal, label: str) -> bool:
    """Return whether the labelled field has the cursor: one cell differs, or all are highlighted."""
    for row, text in enumerate(terminal.screen_text()):
        start = text.find(">")
        if start >= 0 and text[:start].strip("│ *") == label:
            field = terminal.emulator.backgrounds(row)[start + 2 : field_end(terminal, row, start + 2)]
            return len(set(field)) > 1 or int(field[0][:2], 16) > 127
    return False


def value_of(terminal: Terminal, label: str) -> str | None:
    """Return the text in the labelled field, or None if the field is not shown."""
    for row, text in enumerate(terminal.screen_text()):
        start = text.find(">")
        if start >= 0 and text[:start].strip("│ *") == label:
            return text[start + 2 : field_end(terminal, row, start + 2)].strip()
    return None


def fill(terminal: Terminal, label: str, value: str) -> None:
    """Wait until the field has the focus, and replace its text."""
    terminal.wait_for(lambda _: has_focus(terminal, label), 10)
    terminal.type(value)
    terminal.wait_for(lambda _: value_of(terminal, label) == value, 5)


def fill_all(terminal: Terminal, **values: str) -> None:
    """Fill in the form from its first field, keeping the defaults of the fields not given."""
    for label in ("Name", "Partitions", "Replication factor", "Min ISR", "Cleanup policy", "Retention"):
        value = values.get(label.split()[0].split("-")[0].lower())
        if value is not None:
            fill(terminal, label, value)
        terminal.wait_for(lambda _, label=label: has_focus(terminal, label), 10)  # type: ignore[misc]
        terminal.press("tab")
    if "more" in values:
        terminal.press("enter")  # Expands the advanced fields.
        terminal.wait_for(lambda _: has_focus(terminal, "Other configs"), 10)
        terminal.type(values["more"])
        terminal.wait_for(values["more"], 5)


def type_name(terminal: Terminal, name: str) -> None:
    """Type into the deletion dialog, and confirm."""
    terminal.press("ctrl+u")  # Unlike a form field, this input keeps the focus, so nothing selects its text.
    fill(terminal, "", name)
    terminal.press("enter")


def open_form(terminal: Terminal) -> None:
    terminal.press("n")
    terminal.wait_for(FORM, 15)


def open_dialog(terminal: Terminal, name: str) -> None:
    """Open the delete dialog of a listed topic, and wait until it shows the plan."""
    type_into_bar(terminal, "/", name)
    terminal.wait_for(lambda lines: lines[2].startswith("Topics  1 of ") and name in lines[4], 15)
    terminal.press("ctrl+d")
    terminal.wait_for(DIALOG, 15)
    terminal.wait_for("records will be lost", 15)


@pytest.mark.both_kinds
def test_console_creates_and_deletes_a_topic_with_the_keyboard_alone(
    watched: WatchedCluster, console: Terminal
) -> None:
    name = new_name()
    open_form(console)
    settings = {"retention": "36h", "more": "max.message.bytes=123456"}
    fill_all(console, name=name, partitions="4", replication="2", **settings)
    console.press("ctrl+s")
    console.wait_gone(FORM, 30)
    seen = watched.client.topic(name)
    assert len(seen) == 4
    assert all(sorted(partition.replicas) == [1, 2] for partition in seen.values())
    requested = {"retention.ms": "129600000", "max.message.bytes": "123456"}
    assert requested.items() <= watched.client.settings(name).items()
    assert watched.client.settings(name).get("min.insync.replicas", "1") == "1"
    console.wait_for(lambda lines: lines[2].startswith(name), 15)

    console.press("ctrl+d")
    console.wait_for(DIALOG, 15)
    console.wait_for("partitions, RF 2", 15)
    type_name(console, name[:-1])
    console.wait_for("Type the full name to confirm", 5)
    assert len(watched.client.topic(name)) == 4
    type_name(console, name)
    wait_until(lambda: not watched.client.topic(name), 30, f"{name} is deleted")
    console.wait_for(f"Deleted {name}", 30)
    console.wait_gone(DIALOG, 10)
    console.press("3")
    console.wait_for("Topics", 10)
    console.wait_gone(name, 15)


@pytest.mark.extended
def test_refreshing_the_screen_of_a_deleted_topic_does_not_auto_create_the_topic(
    watched: WatchedCluster,
) -> None:
    requested_name = new_name()
    request_auto_creation(watched, requested_name)
    wait_until(
        lambda: watched.client.topic(requested_name), 20, "this cluster creates topics that are asked for"
    )
    name = new_name()
    watched.client.create(name, 2, 2)
    with watched.console() as watching, watched.console() as deleting:
        watching.wait_for(name, 60)
        type_into_bar(watching, ":", f"topic {name}")
        watching.wait_for(lambda lines: name in lines[2], 15)
        deleting.wait_for(name, 60)
        open_dialog(deleting, name)
        type_name(deleting, name)
        deleting.wait_for(f"Deleted {name}", 30)
        until = time.monotonic() + RETURNS_S
        while time.monotonic() < until:
            assert not watched.client.topic(name)
            watching.press("r")
            time.sleep(0.25)
        assert watching.poll() is None
        assert deleting.poll() is None
    assert name not in watched.topics()
    watched.client.delete(requested_name)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("field", "message"),
    [
        ("replicas", "only 2 brokers are up"),
        ("taken", "A topic with this name already exists"),
        ("illegal", "only ASCII letters"),
        ("colliding", "collides"),
    ],
)
def test_create_topic_form_rejects_an_invalid_name_or_replication_factor(
    watched: WatchedCluster, console: Terminal, field: str, message: str
) -> None:
    taken = f"taken.{uuid4().hex[:8]}"
    watched.client.create(taken, 1, 1)
    console.wait_for(taken, 20)
    before = watched.topics()
    name = {"taken": taken, "illegal": "bad!name", "colliding": taken.replace(".", "_")}.get(
        field, new_name()
    )
    open_form(console)
    fill_all(console, name=name, replication="3" if field == "replicas" else "1")
    console.press("ctrl+s")
    console.wait_for(message, 10)
    assert console.shows(FORM)
    console.press("escape")
    console.wait_gone(FORM, 10)
    assert watched.topics() == before
    watched.client.delete(taken)


@pytest.mark.extended
def test_create_topic_form_stays_open_with_an_error_if_kafka_rejects_a_config(
    watched: WatchedCluster, console: Terminal
) -> None:
    before = watched.topics()
    name = new_name()
    open_form(console)
    fill_all(console, name=name, more="compression.type=sideways")
    console.press("ctrl+s")
    console.wait_for("its configuration is invalid", 15)
    assert console.shows(FORM)
    assert console.shows(name)
    assert watched.topics() == before


@pytest.mark.extended
def test_delete_dialog_deletes_nothing_if_the_wrong_name_is_typed(
    watched: WatchedCluster, console: Terminal
) -> None:
    name = new_name()
    watched.client.create(name, 1, 2)
    console.wait_for(name, 20)
    open_dialog(console, name)
    for typed in ("", name.upper(), f"{name}-other"):
        type_name(console, typed)
        console.wait_for("Type the full name to confirm", 5)
    console.press("escape")
    console.wait_gone(DIALOG, 10)
    assert len(watched.client.topic(name)) == 1
    watched.client.delete(name)


def request_auto_creation(watched: WatchedCluster, name: str) -> None:
    """Request a topic's metadata as a consumer that allows auto-creation does."""
    consumer = Consumer({
        "bootstrap.servers": watched.sandbox.bootstrap_servers,
        "group.id": "test",
        "allow.auto.create.topics": True,
        "log_level": 0,
    })  # fmt: skip
    consumer.list_topics(name, timeout=10)
    consumer.close()
