"""The predictions of `ktui broker may-stop` match what clients see when the broker is killed."""

import random
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Final, NamedTuple

import pytest
from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[attr-defined]

from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.integration.safe_to_stop_command import affected_partitions, stop_verdicts
from tests.support.clients.client_impact import probe_client_impact
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

SEED: Final = 20_261_223
TOPICS: Final = 30
BROKERS: Final = (1, 2, 3, 4, 5)
BATCH_BYTES: Final = 5_000
HELD_BACK: Final = {
    "replication.quota.window.size.seconds": "600",
    "replica.fetch.max.bytes": str(BATCH_BYTES),
}
"""Each fetch returns one batch, and the throttle window outlasts the test."""
BACKLOG_BATCHES: Final = 300
"""Large enough that the batches a starting broker fetches before its throttle applies do not matter."""
LAGGING_BROKERS: Final = frozenset((4, 5))
LAGGING_TOPICS: Final = 15
"""The number of topics whose replicas on the lagging brokers are out of sync."""
UNDECIDED_S: Final = 20


class RandomTopic(NamedTuple):
    """A random topic."""

    name: str
    assignment: list[list[int]]
    minimum: int
    held_back: frozenset[tuple[int, int]]
    """The partition index and broker of each replica that stays out of sync."""


@pytest.fixture
def five(tmp_path: Path) -> Iterator[Real]:
    with running_sandbox(
        SandboxSpec(SandboxMode.KRAFT, tmp_path / "five", 5, 3, HELD_BACK), has_faults=True
    ) as sandbox:
        yield Real.of(sandbox, tmp_path)


def random_topics() -> Iterator[RandomTopic]:
    chance = random.Random(SEED)
    for number in range(TOPICS):
        copies = chance.randint(1, 4)
        assignment = [chance.sample(BROKERS, copies) for _ in range(2)]
        held_back = frozenset(
            (index, broker)
            for index, replicas in enumerate(assignment)
            if number < LAGGING_TOPICS and not LAGGING_BROKERS.issuperset(replicas)
            for broker in LAGGING_BROKERS.intersection(replicas)
        )
        yield RandomTopic(f"random-{number}", assignment, chance.randint(1, 3), held_back)


def create_topics(real: Real, topics: Collection[RandomTopic]) -> None:
    """Create the topics, and set min ISR last so that every throttled replica is really out of sync.

    Below min ISR a partition commits nothing, so a replica with all committed records counts as in sync. It would
    follow unthrottled until its leader changes, and drop out only after the kill.
    """
    for topic in topics:
        held = ",".join(f"{index}:{broker}" for index, broker in sorted(topic.held_back))
        settings = {"min.insync.replicas": "1", "follower.replication.throttled.replicas": held}
        real.client.create(topic.name, settings=settings, assignment=topic.assignment)
    make_replicas_lag(real, topics)
    for minimum in (2, 3):
        names = [word for topic in topics if topic.minimum == minimum for word in ("--topic", topic.name)]
        # Some of these topics are meant to reject writes.
        confirmation = names[1] if len(names) == 2 else f"{len(names) // 2} topics"
        real.done("config", "set", *names, f"min.insync.replicas={minimum}", "--confirm", confirmation)


def make_replicas_lag(real: Real, topics: Collection[RandomTopic]) -> None:
    """Produce while the lagging brokers are down, then let them replicate one byte per second."""
    for broker in LAGGING_BROKERS:
        real.done("config", "set", "--broker", str(broker), "follower.replication.throttled.rate=1")
        real.cluster.inject_fault(FaultAction.STOP, f"broker-{broker}")
    wait_until(
        lambda: LAGGING_BROKERS.isdisjoint(real.client.brokers()),
        SERVER_PATIENCE_S,
        "the late brokers are missed",
    )
    producer = Producer(
        {"bootstrap.servers": real.cluster.bootstrap_servers, "batch.num.messages": 1, "log_level": 0}
    )
    for topic in topics:
        for index in {index for index, _ in topic.held_back}:
            for _ in range(BACKLOG_BATCHES):
                producer.produce(topic.name, b"x" * BATCH_BYTES, partition=index)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    real.cluster.up()


def is_settled(real: Real, topics: Collection[RandomTopic]) -> bool:
    """Return whether exactly the replicas that are not held back are in sync."""
    seen = real.client.metadata().partitions
    return all(
        seen[topic.name, index].isr == {one for one in replicas if (index, one) not in topic.held_back}
        for topic in topics
        for index, replicas in enumerate(topic.assignment)
    )


def test_safe_to_stop_check_correctly_predicts_which_partitions_fail_when_a_broker_is_killed(
    five: Real, report: Report
) -> None:
    topics = list(random_topics())
    servers = five.cluster.bootstrap_servers
    create_topics(five, topics)
    blocks: set[str] = set()
    outages: set[str] = set()
    wait_until(lambda: is_settled(five, topics), 2 * SERVER_PATIENCE_S, "all but the late copies are in sync")
    before = probe_client_impact(servers)
    assert not before.offline
    for broker in BROKERS:
        wait_until(
            lambda: is_settled(five, topics), 2 * SERVER_PATIENCE_S, "all but the late copies are in sync"
        )
        node = stop_verdicts(five, str(broker))[broker]
        five.cluster.inject_fault(FaultAction.KILL, f"broker-{broker}")
        wait_until(lambda: broker not in five.client.brokers(), SERVER_PATIENCE_S, f"{broker} is missed")  # noqa: B023
        after = probe_client_impact(servers)
        its_own = {
            f"{topic.name}-{index}"
            for topic in topics
            for index, replicas in enumerate(topic.assignment)
            if broker in replicas
        }
        offline = affected_partitions(node, "offline")
        refusing = affected_partitions(node, "refuses-writes", "may-be-the-cure")
        assert after.offline == offline, broker
        assert after.refusing == refusing | (before.refusing - its_own), broker
        assert after.stalled == after.refusing, broker
        blocks |= {reason["kind"] for reason in node["blocks"] if not reason["unavoidable"]}
        outages |= {reason["kind"] for reason in node["blocks"] if reason["unavoidable"]}
        assert not (node["may_stop"] and (offline or refusing)), broker
        figures = f"{len(offline)} offline and {len(refusing)} refusing writes of its {len(its_own)}, as told"
        report(f"may-stop: broker {broker} of 5 killed", figures)
        five.cluster.inject_fault(FaultAction.RESTART, f"broker-{broker}")
    assert blocks >= {"offline", "refuses-writes", "may-be-the-cure"}
    assert outages == {"offline", "refuses-writes"}


@pytest.mark.parametrize("controllers", [3, 5])
def test_controller_is_reported_as_unsafe_to_stop_if_the_quorum_would_lose_its_majority(
    tmp_path: Path, controllers: int
) -> None:
    """The active controller is killed each time, and may-stop runs during the election."""
    with running_sandbox(
        SandboxSpec(SandboxMode.KRAFT, tmp_path / "few", 1, controllers), has_faults=True
    ) as sandbox:
        real = Real.of(sandbox, tmp_path)
        killed: list[int] = []
        for _ in range((controllers - 1) // 2):
            active = active_controller(real, killed)
            assert stop_verdicts(real, str(active), "--wait", "2m")[active]["may_stop"]
            sandbox.inject_fault(FaultAction.KILL, f"controller-{active}")
            killed.append(active)
            living = next(node for node in range(101, 101 + controllers) if node not in killed)
            if len(killed) == (controllers - 1) // 2:
                assert real.ktui("broker", "may-stop", str(living)).returncode == 1
            real.client.create(f"decided-{active}")
        active_controller(real, killed)
        (block,) = stop_verdicts(real, str(living))[living]["blocks"]
        assert (block["kind"], block["waits_for"]) == ("no-majority", sorted(killed))
        sandbox.inject_fault(FaultAction.KILL, f"controller-{living}")
        admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
        futures = admin.create_topics([NewTopic("undecided", 1, 1)], request_timeout=UNDECIDED_S)
        with pytest.raises(KafkaException) as refused:
            futures["undecided"].result()
        assert refused.value.args[0].code() in (KafkaError.REQUEST_TIMED_OUT, KafkaError._TIMED_OUT)
        assert "undecided" not in real.client.metadata().topics


def active_controller(real: Real, killed: Collection[int]) -> int:
    """Wait until a live controller is active, and return its ID."""
    found: list[int] = []

    def is_elected() -> bool:
        found[:] = [
            id
            for id, node in stop_verdicts(real).items()
            if node["is_active_controller"] and id not in killed
        ]
        return bool(found)

    wait_until(is_elected, SERVER_PATIENCE_S, "a controller is elected")
    return found[0]
