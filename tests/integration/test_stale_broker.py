"""Reads and changes through a broker that has lost the controller or ZooKeeper, but still serves clients."""

import gzip
from collections.abc import Iterator
from contextlib import closing
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

from tests.support.clients.independent import becomes_true, retry_on_controller, wait_until
from tests.support.network.proxies import RELAY
from tests.support.partitions.faults import Cut, Faults, broker_name
from tests.support.partitions.lab import MODES, Lab, running_lab
from tests.support.partitions.observer import values_in
from tests.support.partitions.probes import ACKNOWLEDGED
from tests.support.partitions.truth import BROKERS
from tests.support.patience import CATCH_UP_PATIENCE_S, PROCESS_PATIENCE_S, SERVER_PATIENCE_S
from tests.support.programs.fork_server import Command

pytestmark = [pytest.mark.integration, pytest.mark.extended]

OFFSETS: Final = ("__consumer_offsets", 0)
LATE_REQUEST_S: Final = 3.0
"""How long to watch for a change that a KRaft broker has queued, and forwards once it reaches the controller again."""


class Scenario:
    """A healthy cluster, and the broker that will be cut off. That is neither the controller nor the coordinator."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        truth = lab.heal()
        taken = (truth.controller, broker_name(truth.current.partitions[OFFSETS].leader))
        self.stale = next(each for each in BROKERS if broker_name(each) not in taken)
        self.others = [each for each in BROKERS if each != self.stale]
        self._cut = Cut(broker_name(self.stale), truth.quorum)
        self._settings = {"bootstrap.servers": lab.address(self.others[0]), "log_level": 0}

    def topic(self, replicas: list[int] | None = None) -> str:
        """Create a topic with 40 records, by default led by the broker that will be cut off."""
        name = f"orders-{uuid4().hex[:6]}"
        self.lab.create(name, [replicas or [self.stale, *self.others]])
        self.write(name, 40)
        return name

    def write(self, topic: str, records: int, index: int = 0) -> None:
        write = self.lab.observer.write
        self.lab.wait_for(
            "a write succeeds", lambda truth: write(truth, (topic, index), records) == ACKNOWLEDGED
        )

    def written(self, topic: str) -> set[str]:
        return {
            value
            for key, values in self.lab.observer.acknowledged.items()
            if key[0] == topic
            for value in values
        }

    def cut_off(self) -> None:
        self.lab.inject(Faults((self._cut,)))
        truth = self.lab.settle()
        assert self.stale in truth.dropped & truth.views[self.stale].brokers, str(truth)

    def heal(self) -> set[str]:
        """Heal the network, which makes the stale broker a leader again, and return the topics that remain."""
        truth = self.lab.heal(LATE_REQUEST_S)
        return {topic for topic, _ in truth.current.partitions}

    def run(self, *words: str) -> Command:
        command = self.lab.ktui(self.stale, *words)
        assert becomes_true(command.has_exited, SERVER_PATIENCE_S), command
        assert "--help" not in command.stderr, "a usage error must not pass for a refusal"
        return command

    def admin(self) -> AdminClient:
        return AdminClient(self._settings)

    def consumer(self, group: str) -> closing[Consumer]:
        settings = {"group.id": group, "enable.auto.commit": False, "enable.partition.eof": True}
        return closing(Consumer(self._settings | settings))

    def remaining(self, topic: str, index: int = 0) -> list[str]:
        values = []
        with self.consumer("unused") as consumer:
            consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING)])
            while not (record := consumer.poll(SERVER_PATIENCE_S)).error():
                values.append(record.value().decode())
        assert record.error().code() == KafkaError._PARTITION_EOF
        return values


def backed_up(command: Command) -> set[str]:
    return values_in(
        "".join(gzip.decompress(file.read_bytes()).decode() for file in command.home.rglob("*.gz"))
    )


@pytest.fixture(scope="module", params=MODES)
def lab(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    with running_lab(request.param, tmp_path_factory.mktemp("stale"), quorum_size=1) as running:
        running.create(OFFSETS[0], [list(BROKERS)])
        yield running


@pytest.fixture
def scenario(lab: Lab) -> Scenario:
    return Scenario(lab)


def test_reads_include_the_records_written_to_the_new_leader(scenario: Scenario) -> None:
    topic = scenario.topic()
    following = scenario.lab.ktui(
        scenario.stale, "tail", topic, "-f", "--from", "earliest", "--fields", "value"
    )

    def has_followed() -> bool:
        return values_in(following.stdout) >= scenario.written(topic)

    wait_until(has_followed, PROCESS_PATIENCE_S, "the tail has printed the first records")
    scenario.cut_off()
    scenario.write(topic, 20)
    stored = scenario.remaining(topic)

    backup = scenario.run("topic", "backup", topic, "saved.jsonl.gz")
    assert (backup.code, backed_up(backup)) == (0, set(stored)), backup
    counted = scenario.run("tail", topic, "--count")
    assert (counted.code, counted.stdout.strip()) == (0, str(len(stored))), counted
    assert becomes_true(has_followed, CATCH_UP_PATIENCE_S), following
    following.kill()


@pytest.mark.parametrize("change", ["new_leader", "added_partition"])
def test_deletion_with_a_backup_saves_every_record_or_keeps_the_topic(
    scenario: Scenario, change: str
) -> None:
    grows = change == "added_partition"
    topic = scenario.topic(scenario.others if grows else None)
    scenario.cut_off()
    if grows:
        admin = scenario.admin()
        added = NewPartitions(topic, 2, replica_assignment=[scenario.others])
        retry_on_controller(lambda: admin.create_partitions([added])[topic])
    scenario.write(topic, 20, index=1 if grows else 0)

    deletion = scenario.run("topic", "delete", topic, "--backup", "saved", "--confirm", topic)

    if topic in scenario.heal():
        assert deletion.code != 0, deletion
    else:
        assert backed_up(deletion) >= scenario.written(topic), deletion


def test_deletion_with_a_backup_is_refused_if_every_address_leads_to_the_stale_broker(
    scenario: Scenario,
) -> None:
    topic = scenario.topic()
    scenario.cut_off()
    scenario.write(topic, 20)
    host, port = scenario.lab.address(scenario.stale).split(":")
    via = f"sh -c 'exec {RELAY.format(host=host, port=port)}' {{host}} {{port}}"

    deletion = scenario.run("topic", "delete", topic, "--backup", "saved", "--confirm", topic, "--via", via)

    assert topic in scenario.heal(), deletion
    assert deletion.code == 3, deletion
    assert f"leads to broker {scenario.stale}" in deletion.stderr


def test_topic_created_after_the_cut_is_not_taken_for_absent(scenario: Scenario) -> None:
    scenario.cut_off()
    admin = scenario.admin()
    fresh = NewTopic("fresh", 1, replica_assignment=[scenario.others])
    retry_on_controller(lambda: admin.create_topics([fresh])["fresh"])
    scenario.write("fresh", 20)

    described = scenario.run("topic", "describe", "fresh", "--json")
    leaders = [row["leader"] for topic in described.document.get("topics", ()) for row in topic["partitions"]]
    assert leaders == scenario.others[:1], described
    deletion = scenario.run("topic", "delete", "fresh", "--if-exists", "--confirm", "fresh")
    assert (deletion.code == 0) == ("fresh" not in scenario.heal()), deletion


def test_delete_records_reaches_the_new_leader_or_deletes_nothing(scenario: Scenario) -> None:
    topic = scenario.topic()
    scenario.cut_off()
    scenario.write(topic, 20)
    stored = scenario.remaining(topic)

    deletion = scenario.run("topic", "delete-records", topic, "--before-offset", "30", "--confirm", topic)

    expected = stored[30:] if deletion.code == 0 else stored
    assert scenario.remaining(topic) == expected, deletion
    scenario.heal()
    assert scenario.remaining(topic) == expected, deletion


def test_offset_reset_uses_the_new_leaders_end_offset_or_changes_nothing(scenario: Scenario) -> None:
    topic = scenario.topic()
    with scenario.consumer("billing") as consumer:
        consumer.committed([TopicPartition(topic, 0)], SERVER_PATIENCE_S)  # Waits for the coordinator.
        consumer.commit(offsets=[TopicPartition(topic, 0, 10)], asynchronous=False)
    scenario.cut_off()
    scenario.write(topic, 20)

    reset = scenario.run("group", "reset-offsets", "billing", "--topic", topic, "--to-latest", "--execute")

    scenario.heal()
    with scenario.consumer("billing") as consumer:
        (committed,) = consumer.committed([TopicPartition(topic, 0)], SERVER_PATIENCE_S)
    assert committed.offset == (len(scenario.remaining(topic)) if reset.code == 0 else 10), reset
