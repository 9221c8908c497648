"""Common tasks stay within a budget of keystrokes. Typed names are not counted."""

import json
import re
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSecurity, SandboxSpec
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Seen, Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]

BEFORE: Final = {
    "what broke": 0, "the busy topic": 4, "a record of this morning": 40, "why a group is behind, and its offsets": 20,
    "a new topic": 30, "its retention": 25, "delete it": 13, "empty a broker": 34, "who may read": 6,
    "something for the report": 4, "another cluster": 12, "leave": 1,
}  # fmt: skip
"""The keystrokes that each task took in version 0.1.0."""


@dataclass
class KeyCounter:
    """Presses keys, waits for the result, and counts the keystrokes."""

    terminal: Terminal
    keys: dict[str, int] = field(default_factory=dict)
    job: str = ""

    def begin(self, job: str) -> None:
        self.job = job
        self.keys[job] = 0

    def press(self, *keys: str, until: Seen) -> None:
        for key in keys:
            self.terminal.press(key)
        self.keys[self.job] += len(keys)
        self.terminal.wait_for(until, SERVER_PATIENCE_S)

    def type(self, text: str, until: Seen = "") -> None:
        self.terminal.type(text)
        self.keys[self.job] += len(text)
        self.terminal.wait_for(until or text, SERVER_PATIENCE_S)

    def name(self, name: str) -> None:
        self.terminal.type(name)
        self.terminal.wait_for(name, SERVER_PATIENCE_S)

    def confirm(self, plan: str, done: str) -> None:
        self.terminal.wait_for(plan, SERVER_PATIENCE_S)
        self.type("yes", "> yes")
        self.press("enter", until=done)

    def home(self) -> None:
        """Return to the Overview, where every task starts."""
        self.terminal.press("1")
        self.terminal.wait_for("Messages per second", SERVER_PATIENCE_S)


@pytest.fixture
def real(tmp_path: Path) -> Iterator[Real]:
    """Start four brokers, so that one can be drained of topics with three replicas."""
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", 4, 1, security=SandboxSecurity.ALL)
    with running_sandbox(spec, has_faults=True) as sandbox:
        made = Real.of(sandbox, tmp_path)
        fill(made)
        yield made


def fill(real: Real) -> None:
    """Create payment records, a lagging group without members, and an ACL."""
    servers = real.cluster.bootstrap_servers
    for name in ("payments", "busy"):
        real.client.create(name, 3, 3)
    producer = Producer({"bootstrap.servers": servers})
    # Records from the same millisecond have no order across partitions.
    first_ms = int(1_000 * time.time()) - 300
    for number in range(300):
        value = json.dumps({"id": number, "customer": f"C-{number % 50}"})
        producer.produce("payments", value, key=f"pay-{number}", timestamp=first_ms + number)
    producer.flush(SERVER_PATIENCE_S)
    group = Consumer({"bootstrap.servers": servers, "group.id": "mailer"})
    group.commit(offsets=[TopicPartition("payments", index, 1) for index in range(3)], asynchronous=False)
    group.close()
    rule = AclBinding(
        ResourceType.TOPIC, "payments", ResourcePatternType.LITERAL, "User:mailer", "*", AclOperation.READ,
        AclPermissionType.ALLOW,
    )  # fmt: skip
    admin = AdminClient({"bootstrap.servers": servers})
    for made in admin.create_acls([rule]).values():
        made.result(SERVER_PATIENCE_S)


def test_common_tasks_take_fewer_keystrokes_than_in_the_first_release(
    real: Real, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)  # files are written where the console was started
    env = {**real.env, "XDG_CONFIG_HOME": str(tmp_path)}
    command = ktui("-b", real.cluster.bootstrap_servers)
    with Terminal(command, columns=120, rows=40, env=env) as terminal:
        terminal.wait_for("● OK", SERVER_PATIENCE_S)
        hands = KeyCounter(terminal)
        inspect_cluster(hands, real)
        change_topics(hands, real)
        hands.begin("empty a broker")
        hands.press("2", until="Broker 1")
        hands.press("down", until="─ ● Broker 2")
        hands.press("M", until="drain a broker")
        hands.press("ctrl+s", until="→")
        hands.confirm("Type yes", "Reassigned")
        hands.home()
        hands.begin("what broke")
        real.cluster.inject_fault(FaultAction.KILL, "broker-3")
        hands.press(until="▲ Broker 3 down")
        hands.press(until="under-replicated")
        hands.begin("another cluster")
        hands.type(":clusters", ":clusters")
        hands.press("enter", until="Choose a cluster")
        hands.press("down", until="Connect to a cluster")
        hands.press("enter", until="Address *")
        terminal.press("escape")
        terminal.wait_gone("Address *", SERVER_PATIENCE_S)
        hands.begin("leave")
        hands.press("q", until=lambda _: not terminal.emulator.is_alternate)
    assert hands.keys.keys() == BEFORE.keys()
    assert all(count <= BEFORE[job] for job, count in hands.keys.items()), hands.keys
    assert sum(hands.keys.values()) <= sum(BEFORE.values()) * 2 / 3, hands.keys


def inspect_cluster(hands: KeyCounter, real: Real) -> None:
    hands.begin("the busy topic")
    with writing(real):
        hands.press(until=is_busiest("busy"))

    hands.begin("a record of this morning")
    hands.type(":tail ")
    hands.name("payments")
    hands.press("enter", until="pay-299")
    hands.press("/", until=lambda lines: lines[-2].startswith("/"))
    hands.name("C-7")
    hands.press("enter", until="pay-257")
    hands.press("b", until="from")
    hands.type("00:00")
    hands.press("enter", until="pay-57")
    hands.home()

    hands.begin("why a group is behind, and its offsets")
    hands.press("6", until="mailer")
    hands.press("W", until="Why is mailer lagging?")
    hands.press("R", until="Reset offsets: mailer")
    hands.press("left", until="◂ earliest")
    hands.press("ctrl+s", until="Type yes")
    hands.confirm("1 → 0", "Reset the offsets of mailer in 3 partitions")
    hands.home()

    hands.begin("who may read")
    hands.type(":acl ")
    hands.name("payments")
    hands.press("enter", until="User:mailer")
    hands.home()

    hands.begin("something for the report")
    hands.press("ctrl+e", until="Written to")
    hands.press("7", until="Events")
    hands.press("ctrl+e", until="ktui-events-")
    hands.home()


def change_topics(hands: KeyCounter, real: Real) -> None:
    hands.begin("a new topic")
    hands.press("n", until="Create a topic")
    hands.name("fresh")
    hands.press("tab", until="Partitions")
    hands.type("12")
    hands.press("tab", until="Replication")
    hands.type("3")
    hands.press("tab", "tab", "right", "right", until="compact")
    hands.press("tab", until="Retention")
    hands.type("3d")
    hands.press("ctrl+s", until="12 partitions   RF 3")
    settings = {"cleanup.policy": "compact", "retention.ms": "259200000", "min.insync.replicas": "2"}
    real.client.wait_for_settings("fresh", settings)

    hands.begin("its retention")
    hands.press("e", until="Edit configs of fresh")
    hands.name("retention.ms")
    hands.press("tab", "tab", until="retention.ms is")
    hands.type("14d")
    hands.press("ctrl+s", until="→ 14d")
    hands.confirm("Type yes", "Changed fresh")

    hands.begin("delete it")
    hands.press("ctrl+d", until="records will be lost")
    hands.name("fresh")
    hands.press("enter", until="Deleted fresh")
    wait_until(lambda: not real.client.topic("fresh"), SERVER_PATIENCE_S, "it is gone")
    hands.home()


def is_busiest(topic: str) -> Callable[[list[str]], bool]:
    """Return a check that the topic heads the busiest topics or, once its start is marked, the changed ones."""

    def is_first(lines: list[str]) -> bool:
        headings = ((at, re.search("Changed|Busiest", line)) for at, line in enumerate(lines))
        return any(
            lines[at + 1][found.start() - 1 :].startswith(topic)
            for at, found in headings
            if found is not None
        )

    return is_first


@contextmanager
def writing(real: Real) -> Iterator[None]:
    """Produce a few hundred records per second."""
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers})
    ends = threading.Event()

    def write() -> None:
        while not ends.wait(0.1):
            for number in range(30):
                producer.produce("busy", str(number))
            producer.poll(0)

    thread = threading.Thread(target=write, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ends.set()
        thread.join()
        producer.flush(SERVER_PATIENCE_S)
