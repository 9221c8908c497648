"""Batched reassignments on real brokers, beside other operators, busy producers, a filling disk and a dying broker."""

import os
import re
import shlex
import shutil
import signal
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.changes.reassignments.throttle import RATE_CONFIGS, REPLICA_CONFIGS
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.integration.balance_runs import (
    MB,
    RUN_S,
    journals,
    own_cluster,
    running,
    throttles,
)
from tests.integration.real import NO_LIMIT, Real
from tests.support.clients.independent import wait_until
from tests.support.clients.ledger import Ledger
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

SLOW = ("--throttle", "20k", "--max-moves", "1", "--execute")
"""A pace at which a partition of a few megabytes stays in flight until the test acts."""
FAST = ("balance", "--resume", "--throttle", "50M")


@pytest.fixture(scope="module", params=list(SandboxMode))
def three_brokers(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    with own_cluster(request.param, 3, tmp_path_factory.mktemp("interference")) as started:
        yield started


@pytest.fixture
def own(three_brokers: Real, tmp_path: Path) -> Iterator[Real]:
    """Yield the cluster with a new state directory, and empty it afterwards."""
    real = replace(three_brokers, state=tmp_path)
    yield real
    if journals(real):
        real.ktui("partition", "balance", "--cancel")
    for topic in real.client.metadata().topics:
        real.client.delete(topic)
    if real.throttles():
        real.done("partition", "reassignments", "--clear-throttle")


def create(real: Real, topic: str, *replicas: list[int]) -> Ledger:
    ledger = Ledger(real.cluster.bootstrap_servers)
    real.client.create(topic, assignment=list(replicas))
    for index in range(len(replicas)):
        ledger.fill(topic, index, 12 * MB)
    return ledger


def expect(real: Real, topic: str, *replicas: tuple[int, ...]) -> None:
    """Wait until librdkafka sees these replicas, in this order."""
    wait_until(
        lambda: tuple(seen.replicas for _, seen in sorted(real.client.topic(topic).items())) == replicas,
        SERVER_PATIENCE_S,
        f"{topic} on {replicas}",
    )


def test_original_replica_order_is_restored_when_another_user_cancels_a_batched_reassignment(
    own: Real,
) -> None:
    create(own, "moving", [1, 2], [1, 2])
    colleague = replace(own, state=own.state / "colleague")
    with running(own, "reassign", "--move", "moving:0=3:2", "--move", "moving:1=3:2", *SLOW) as run:
        run.wait_for("Reassigning:")
        advice = colleague.ktui("partition", "balance", "--cancel")
        assert "partition cancel --all" in advice.stdout + advice.stderr
        colleague.done("partition", "cancel", "--all")
        assert run.process.wait(RUN_S) == 4
    expect(own, "moving", (1, 2), (1, 2))
    assert throttles(own) == {}
    with running(own, "balance", "--resume"):
        expect(own, "moving", (3, 2, 1), (1, 2))
        own.done("partition", "balance", "--cancel")
    expect(own, "moving", (1, 2), (1, 2))
    assert (throttles(own), journals(own)) == ({}, [])


def test_balancing_warns_about_an_existing_replication_throttle_and_leaves_it_in_place(own: Real) -> None:
    create(own, "skewed", *[[1]] * 4)
    own.done("config", "set", "--broker", "1", *(f"{key}=20000" for key in RATE_CONFIGS))
    own.done("config", "set", "--topic", "skewed", *(f"{key}=*" for key in REPLICA_CONFIGS))
    own.done("partition", "reassign", "--move", "skewed:3=2", "--no-wait", "--execute")
    before = throttles(own)
    with running(own, "balance", *NO_LIMIT, "--execute") as run:
        run.wait_for("(?s)Broker 1 is already throttled to 20 kB/s.*Reassigning:")
        assert before.items() <= throttles(own).items()
    own.done("partition", *FAST)
    assert before.items() <= throttles(own).items()


def test_batched_reassignment_pauses_if_someone_removes_its_throttle_a_second_time(own: Real) -> None:
    create(own, "cleared", [1], [1])
    with running(own, "reassign", "--move", "cleared:0=2", "--move", "cleared:1=2", *SLOW) as run:
        run.wait_for("(?s)Reassigning:.*Reassigning:")
        rates = own.throttles()
        own.ktui("config", "delete", "--broker", "1", *RATE_CONFIGS)
        run.wait_for("(?s)set it again.*Reassigning:")
        assert own.throttles() == rates
        own.ktui("config", "delete", "--broker", "1", *RATE_CONFIGS)
        run.wait_for("Paused: someone removed the throttle a second time")
        assert {key[0] for key in own.throttles()} == {"2"}
    own.done("partition", *FAST)
    expect(own, "cleared", (2,), (2,))
    assert throttles(own) == {}


def test_resumed_broker_drain_reports_a_replica_created_on_the_broker_in_the_meantime(own: Real) -> None:
    create(own, "old", [3, 1])
    create(own, "removed", [3, 1])
    with running(own, "reassign", "--from-broker", "3", "--limit", "99.9", *SLOW) as run:
        run.wait_for("Reassigning:")
        run.end(signal.SIGINT)
    own.client.delete("removed")
    own.client.create("new", assignment=[[1], [3]])
    resumed = own.ktui("partition", *FAST)
    assert (resumed.returncode, "1 replica (new-1)" in resumed.stderr) == (4, True), resumed.stderr
    (command,) = re.findall("rollback, run: ktui (.*) --bootstrap-server", resumed.stderr)
    assert "--throttle 50000000 --max-moves 1 --limit 99.9" in command
    own.done(*shlex.split(command), "--execute")
    expect(own, "old", (3, 1))


def test_reassignment_is_cancelled_when_the_destination_disk_exceeds_the_usage_limit(own: Real) -> None:
    create(own, "large", [1, 2])
    disk = shutil.disk_usage(own.state)
    filler = own.state / "filler"
    margin = 1_000 * MB
    if disk.free < 10 * margin or not hasattr(os, "posix_fallocate"):
        pytest.skip("needs 10 GB of free space and posix_fallocate")
    limit = f"{100 - 100 * (disk.free - margin) / disk.total:.3f}"
    with (
        running(own, "reassign", "--move", "large:0=3:2", "--limit", limit, *SLOW) as run,
        filler.open("wb") as file,
    ):
        filler.unlink()
        expect(own, "large", (3, 2, 1))

        def fill_until_cancelled() -> bool:
            """Also take the space that other tests free on the same disk."""
            if (excess := shutil.disk_usage(own.state).free - (disk.free - 2 * margin)) > 0:
                size = os.fstat(file.fileno()).st_size
                os.posix_fallocate(file.fileno(), 0, min(size + excess, 8 * margin))
            return "Cancelling" in run.output or run.process.poll() is not None

        wait_until(fill_until_cancelled, RUN_S, "the reassignment ends")
        run.wait_for("Cancelling the reassignment of large-0: the disk of broker 3 passed the limit")
        assert run.process.wait(RUN_S) == 4
    expect(own, "large", (1, 2))
    assert throttles(own) == {}


def test_reassignment_warns_if_the_leader_throttle_is_too_low_to_feed_two_new_replicas(own: Real) -> None:
    ledger = create(own, "busy", [1], [1])
    pace = ("--throttle", "300k", "--max-moves", "2", "--execute")
    with (
        ledger.producing([("busy", 0), ("busy", 1)], 10, 55_000),
        running(own, "reassign", "--move", "busy:0=2", "--move", "busy:1=3", *pace) as run,
    ):
        run.wait_for("The throttle is too low for the moves from broker 1")


def test_broker_drain_continues_when_the_drained_broker_dies(own: Real) -> None:
    create(own, "alone", [3])
    create(own, "failing", [1, 3], [3, 1])
    pace = ("--throttle", "600k", "--max-moves", "2", *NO_LIMIT, "--execute")
    with running(own, "reassign", "--from-broker", "3", *pace) as run:
        run.wait_for("Reassigning:")
        own.cluster.inject_fault(FaultAction.KILL, "broker-3")
        try:
            assert run.process.wait(RUN_S) == 4
            own.wait_for_replicas("failing", {0: {1, 2}, 1: {1, 2}})
            assert ("1 replica (alone-0)" in run.output, journals(own)) == (True, [])
            assert own.ktui("partition", "reassign", "--from-broker", "3", *pace).returncode != 0
        finally:
            own.cluster.inject_fault(FaultAction.RESTART, "broker-3")
