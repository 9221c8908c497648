"""Random keys, clicks, pastes and resizes neither crash nor freeze a console on a real cluster."""

import json
import os
from contextlib import closing, suppress

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.tui.actions.screens import SCREENS
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.freezes import StepLimits, run_watched
from tests.support.programs.random_input import Run
from tests.support.seeds import chosen_seed
from tests.support.shards import TESTS

pytestmark = [pytest.mark.integration, pytest.mark.kraft]

LONG_RUNS = 10
LONG_RUN_ACTIONS = 2_000
LONG_NAME = "prod.payments.eu-west-1.settlement-events-enriched-by-risk.v2"


def fill(address, topic):
    """Write records, and return a group that has read some of them."""
    producer = Producer({"bootstrap.servers": address})
    group = f"{topic}.consumer"
    for number in range(200):
        producer.produce(topic, json.dumps({"n": number}), f"k{number % 7}", number % 3)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    with closing(Consumer({"bootstrap.servers": address, "group.id": group})) as consumer:

        def commit():
            with suppress(KafkaException):  # On a new cluster, the coordinator is still loading.
                return (
                    consumer.commit(offsets=[TopicPartition(topic, 0, 5)], asynchronous=False)[0].error
                    is None
                )
            return False

        wait_until(commit, SERVER_PATIENCE_S, "the group can commit")
    return group


def play(sandbox, topic, directory, **options):
    """Run the program in a new directory, and return the dialogs that it reached."""
    address = sandbox.bootstrap_servers
    nodes = sandbox.status().nodes
    ports = [port for node in nodes for port in (node.port, node.controller_port) if port]
    run = Run(address=address, ports=ports, topic=topic, group=fill(address, topic), **options)
    directory.mkdir()
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")}
    done = run_watched(
        ["-m", Run.__module__, json.dumps(run)],
        StepLimits(),
        env={**inherited, "HOME": str(directory), "TMPDIR": str(directory), "PYTHONPATH": str(TESTS.parent)},
        cwd=directory,
    )
    last_lines = done.output.splitlines()[-20:]
    if done.code:
        failure = f"frozen and {done.freeze}" if done.freeze else "crashed"
        pytest.fail("\n".join((f"seed {run.seed}: {failure}", *last_lines, done.errors)), pytrace=False)
    reached = json.loads(last_lines[-1])
    assert not reached["errors"], "\n".join(reached["errors"])
    assert set(reached["screens"]) == {screen.name for screen in SCREENS}
    return reached["dialogs"]


def test_console_survives_brief_random_input_on_every_screen(cluster, new_topic, tmp_path):
    assert play(cluster, new_topic(3), tmp_path / "home", seed=0, actions=170, applies_changes=False)


@pytest.mark.extended
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("seed", range(LONG_RUNS), ids="seed{}".format)
def test_console_survives_long_random_input_with_real_changes(seed, tmp_path):
    seed += LONG_RUNS * chosen_seed()
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", brokers=1, controllers=1, is_combined=True)
    with running_sandbox(spec) as sandbox:
        client = Librdkafka(sandbox.bootstrap_servers)
        for name in (LONG_NAME, LONG_NAME.replace("west-1", "west-2"), "x" * 249):
            client.create(name, 3, 1)
        dialogs = play(
            sandbox, LONG_NAME, tmp_path / "home", seed=seed, actions=LONG_RUN_ACTIONS, applies_changes=True
        )
        assert len(dialogs) >= 5
        assert any((tmp_path / "home").rglob("audit*")), "no change was applied"
