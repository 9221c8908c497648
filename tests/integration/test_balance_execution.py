"""Batched reassignments on real brokers, with faults, checked by independent clients and on the disks."""

import json
import random
import re
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.runner import run_moves
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.partitions.model import Move
from ktui.adapters.sandbox import storage
from ktui.adapters.sandbox.properties import server_properties
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.benchmarks.peers.tools import kafka_tools
from tests.integration.balance_runs import (
    MB,
    RUN_S,
    journals,
    own_cluster,
    running,
    throttles,
)
from tests.integration.real import NO_LIMIT, Real
from tests.support.clients.independent import PlainZooKeeper, quorum_leader, wait_until
from tests.support.clients.ledger import Ledger
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

Assignment = Mapping[tuple[str, int], tuple[int, ...]]


def assignment(real: Real) -> Assignment:
    return {key: seen.replicas for key, seen in real.client.metadata().partitions.items()}


def replicas_on_disk(real: Real, broker: int) -> dict[str, int]:
    """Return the size of the log segments of each replica on a broker, without deleted replicas."""
    folders = (real.state / "cluster" / "data" / f"broker-{broker}").glob("[a-z]*-*[0-9]")
    return {
        folder.name: sum(log.stat().st_size for log in folder.glob("*.log"))
        for folder in folders
        if "." not in folder.name
    }


def bytes_on_disk(real: Real, brokers: int) -> list[int]:
    return [sum(replicas_on_disk(real, broker + 1).values()) for broker in range(brokers)]


def stray_replicas(real: Real, broker: int) -> dict[str, int]:
    """Return the sizes of the replicas that are on a broker's disk, but not assigned to it."""
    assigned = {f"{topic}-{index}" for (topic, index), held in assignment(real).items() if broker in held}
    return {name: size for name, size in replicas_on_disk(real, broker).items() if name not in assigned}


def progress(real: Real) -> tuple[int, int]:
    """Return the number of moves that the journal shows as done, and as in flight."""
    documents = [json.loads(path.read_text()) for path in journals(real)]
    return next(((len(one["done"]), len(one["in_flight"])) for one in documents), (0, 0))


def rollback_file(real: Real) -> tuple[Path, Assignment]:
    (path,) = (real.state / "ktui" / "rollbacks").iterdir()
    rows = json.loads(path.read_text())["partitions"]
    return path, {(row["topic"], row["partition"]): tuple(row["replicas"]) for row in rows}


def fill(real: Real, ledger: Ledger, topic: str, replicas: Sequence[list[int]], size: int) -> None:
    """Create a topic that holds `size` bytes of records in partitions of uneven sizes."""
    real.client.create(topic, assignment=list(replicas))
    chance = random.Random(topic)
    weights = [chance.uniform(1, 3) for _ in replicas]
    for index, weight in enumerate(weights):
        ledger.fill(topic, index, round(size * weight / sum(weights)))


def survive_faults(real: Real) -> None:
    """Balance while a broker is killed and restarted, and ktui is killed and resumed."""
    pace = ("--throttle", "6M", "--max-moves", "2", *NO_LIMIT)
    with running(real, "balance", *pace, "--execute") as first:
        wait_until(lambda: progress(real)[0] >= 2 or first.process.poll() is not None, RUN_S, "two moves")
        real.cluster.inject_fault(FaultAction.KILL, "broker-2")
        first.wait_for("Paused: broker 2 is down")
        started = sum(progress(real))
        assert real.ktui("partition", "balance", "--resume").stderr.count("another ktui process") == 1
        assert sum(progress(real)) == started
        real.cluster.inject_fault(FaultAction.RESTART, "broker-2")
        wait_until(lambda: sum(progress(real)) > started, RUN_S, "the run continues by itself")
        assert first.end(signal.SIGKILL) == -signal.SIGKILL
    assert progress(real)[1]
    assert "6000000" in throttles(real).values()
    with running(real, "balance", "--resume", "--throttle", "8M") as second:
        wait_until(lambda: "8000000" in real.throttles().values(), SERVER_PATIENCE_S, "the new throttle")
        assert second.process.wait(RUN_S) == 0


@pytest.mark.kraft
def test_balancing_completes_without_data_loss_after_a_broker_and_ktui_are_killed_midway(
    tmp_path: Path, report: Report
) -> None:
    topics = ("orders", "clicks")
    pairs = [[1, 2], [2, 3], [3, 1], [2, 1], [3, 2], [1, 3]] * 4
    with own_cluster(SandboxMode.KRAFT, 4, tmp_path) as real:
        ledger = Ledger(real.cluster.bootstrap_servers)
        for topic in topics:
            fill(real, ledger, topic, pairs, 501 * MB)
        fill(real, ledger, "small", [[4, 2]], 2 * MB)
        filled = len(ledger.acknowledged)
        sizes_before = bytes_on_disk(real, 4)
        partitions = [(topic, index) for topic in topics for index in range(len(pairs))]
        with ledger.consuming("live", (*topics, "small")) as live, ledger.producing(partitions, 100):
            wait_until(lambda: len(live) >= filled, RUN_S, "the consumer has caught up")
            before = assignment(real)
            began_at = time.monotonic()
            survive_faults(real)
            report("balance with faults", f"{time.monotonic() - began_at:.0f} s")
        with ledger.consuming("afterwards", (*topics, "small")) as stored:
            pass
        assert (ledger.failures, ledger.missing_from(live), ledger.missing_from(stored)) == ([], [], [])
        assert len(ledger.acknowledged) > filled + 1_000
        assert (throttles(real), journals(real)) == ({}, [])
        after = assignment(real)
        sizes = bytes_on_disk(real, 4)
        assert rollback_file(real)[1] == {key: before[key] for key in before if after[key] != before[key]}
        assert all(len(replicas) == len(before[key]) for key, replicas in after.items())
        assert sum(sizes) >= sum(sizes_before) > 2_000 * MB
        assert max(sizes) <= 1.05 * sum(sizes) / 4
        report("MB per broker", f"{[n // MB for n in sizes_before]} to {[n // MB for n in sizes]}")
        report("moved partitions", str(len(rollback_file(real)[1])))
        report(
            "records", f"{len(ledger.acknowledged):,}, of which {len(ledger.acknowledged) - filled:,} live"
        )


@pytest.mark.zookeeper
def test_balancing_pauses_and_then_completes_if_the_controller_broker_is_killed_and_restarted(
    tmp_path: Path, report: Report
) -> None:
    earlier = {"1 follower.replication.throttled.rate": "900000000"}
    with own_cluster(SandboxMode.ZOOKEEPER, 3, tmp_path) as real:
        fill(real, Ledger(real.cluster.bootstrap_servers), "orders", [[1, 2], [2, 1]] * 6, 90 * MB)
        real.done("config", "set", "--broker", "1", "follower.replication.throttled.rate=900000000")
        before = assignment(real)
        with running(real, "balance", "--throttle", "2M", "--max-moves", "1", *NO_LIMIT, "--execute") as run:
            wait_until(lambda: progress(real)[0] or run.process.poll() is not None, RUN_S, "the first move")
            with PlainZooKeeper(real.cluster.zookeeper or "") as zookeeper:
                controller = zookeeper.controller()
            assert controller is not None
            real.cluster.inject_fault(FaultAction.KILL, f"broker-{controller[0]}")
            run.wait_for(f"Paused: broker {controller[0]} is down")
            real.cluster.inject_fault(FaultAction.RESTART, f"broker-{controller[0]}")
            assert run.process.wait(RUN_S) == 0
        assert f"--reassignment-json-file {rollback_file(real)[0]} --bootstrap-server " in run.output
        # In ZooKeeper mode, a broker keeps a replica that was moved away while it was down.
        sizes = bytes_on_disk(real, 3)
        strays = stray_replicas(real, controller[0])
        report("stray replicas on the killed broker", str(strays))
        assert set(re.findall(r"(orders-\d+) on broker", run.output)) == strays.keys()
        sizes[controller[0] - 1] -= sum(strays.values())
        assert max(sizes) <= 1.1 * sum(sizes) / 3
        assert (throttles(real), journals(real)) == (earlier, [])
        tool = (
            *kafka_tools(lambda _: None).words,
            "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
        )
        options = ("--bootstrap-server", real.cluster.bootstrap_servers, "--reassignment-json-file")
        subprocess.run([*tool, *options, rollback_file(real)[0], "--execute"], timeout=RUN_S, check=True)
        wait_until(lambda: assignment(real) == before, SERVER_PATIENCE_S, "the original assignment")


@pytest.mark.zookeeper
def test_reassignment_on_kafka_2_4_is_reported_as_blocked_while_a_broker_is_down(
    tmp_path: Path,
) -> None:
    pace = ("--throttle", "1M", "--max-moves", "1")
    with own_cluster(SandboxMode.ZOOKEEPER, 3, tmp_path, version="2.4.1") as real:
        fill(real, Ledger(real.cluster.bootstrap_servers), "orders", [[1, 2], [2, 1]] * 3, 6 * MB)
        with running(real, "balance", *pace, "--execute") as run:
            assert run.process.wait(RUN_S) == 0
        sizes = bytes_on_disk(real, 3)
        assert max(sizes) <= 1.15 * sum(sizes) / 3
        assert (throttles(real), journals(real)) == ({}, [])

        real.client.create("kept", assignment=[[1, 2], [1, 2], [1, 2]])
        real.cluster.inject_fault(FaultAction.STOP, "broker-2")
        wait_until(lambda: real.client.brokers() == {1, 3}, SERVER_PATIENCE_S, "broker 2 is gone")
        moves = ("--move", "kept:0=3:2", "--move", "kept:1=3:2", "--move", "kept:2=1:3")
        with running(real, "reassign", *moves, *pace, "--execute") as run:
            run.wait_for("1 of 3 partitions done.*Broker 2 is down, and Kafka cannot complete 2 moves")
            assert "Cancelled the reassignment after 1 of 3" in real.done("partition", "balance", "--cancel")
        with running(real, "reassign", *moves[:4], *pace, "--execute") as run:
            run.wait_for("Kafka cannot complete 2 moves")
            real.cluster.inject_fault(FaultAction.RESTART, "broker-2")
            assert run.process.wait(RUN_S) == 0
        assert [assignment(real)["kept", index] for index in range(3)] == [(3, 2), (3, 2), (1, 3)]
        assert (throttles(real), journals(real)) == ({}, [])


@pytest.mark.kraft
def test_balancing_completes_if_the_active_kraft_controller_is_killed_midway(
    tmp_path: Path,
) -> None:
    with own_cluster(SandboxMode.KRAFT, 2, tmp_path, controllers=3) as real:
        controllers = real.cluster.bootstrap_controllers or ""
        ledger = Ledger(real.cluster.bootstrap_servers)
        fill(real, ledger, "orders", [[1]] * 10, 20 * MB)
        with running(
            real, "balance", "--throttle", "500k", "--max-moves", "1", *NO_LIMIT, "--execute"
        ) as run:
            wait_until(
                lambda: all(progress(real)) or run.process.poll() is not None, RUN_S, "the second move"
            )
            old = quorum_leader(controllers)
            real.cluster.inject_fault(FaultAction.KILL, f"controller-{old.id}")
            assert journals(real), "the balance ended before the failover"
            assert run.process.wait(RUN_S) == 0
        new = quorum_leader(controllers)
        assert new.id != old.id
        sizes = bytes_on_disk(real, 2)
        assert max(sizes) <= 1.1 * sum(sizes) / 2
        assert (throttles(real), journals(real)) == ({}, [])
        with ledger.consuming("afterwards", ("orders",)) as stored:
            pass
        assert ledger.missing_from(stored) == []

        real.cluster.inject_fault(FaultAction.KILL, f"controller-{new.id}")
        refused = real.ktui("partition", "balance")
        assert refused.returncode != 0
        assert re.search("ListPartitionReassignments.*no active controller", refused.stderr), refused.stderr


@pytest.mark.kraft
def test_reassignment_warns_if_the_throttle_is_too_low_to_keep_up_with_producers(tmp_path: Path) -> None:
    with own_cluster(SandboxMode.KRAFT, 2, tmp_path) as real:
        ledger = Ledger(real.cluster.bootstrap_servers)
        fill(real, ledger, "orders", [[1], [1]], 60 * MB)
        before = assignment(real)
        moves = ("--assignment", "orders:0=2", "--assignment", "orders:1=2")
        with (
            ledger.producing([("orders", 0)], 50, 20_000),
            running(real, "reassign", *moves, "--throttle", "100k", "--max-moves", "1", "--execute") as run,
        ):
            run.wait_for("The throttle is too low for the moves to broker 2 ever to finish")
            assert run.end(signal.SIGINT) != 0
            assert re.search("Interrupted.*--resume.*--cancel", run.output)
        with running(real, "balance", "--resume") as run:
            run.wait_for("Reassigning: 0 of 2")
            assert "Cancelled the reassignment after 0 of 2" in real.done("partition", "balance", "--cancel")
            run.wait_for("another ktui process is cancelling the run")
        wait_until(lambda: assignment(real) == before, SERVER_PATIENCE_S, "the original assignment")
        assert (throttles(real), journals(real)) == ({}, [])


def add_log_directory(real: Real, name: str, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Restart a broker with a second log directory, which the sandbox has no option for, and return it."""
    first, second = (real.state / "cluster" / "data" / folder for folder in (name, f"{name}-second"))

    def with_second(*args: Any) -> str:
        return server_properties(*args).replace(f"log.dirs={first}\n", f"log.dirs={first},{second}\n")

    second.mkdir()
    meta = re.sub(
        r"directory\.id=.*", "directory.id=c2Vjb25kLWRpcmVjdG9yeQ", (first / "meta.properties").read_text()
    )
    (second / "meta.properties").write_text(meta)
    monkeypatch.setattr(storage, "server_properties", with_second)
    real.cluster.inject_fault(FaultAction.RESTART, name)
    return second


@pytest.mark.parametrize("mode", list(SandboxMode))
async def test_reassignment_places_new_replicas_in_the_requested_log_directory(
    tmp_path: Path, mode: SandboxMode, monkeypatch: pytest.MonkeyPatch
) -> None:
    with own_cluster(mode, 2, tmp_path) as real:
        second = add_log_directory(real, "broker-2", monkeypatch)
        fill(real, Ledger(real.cluster.bootstrap_servers), "orders", [[1]] * 4, 4 * MB)
        # Left to itself, the broker would alternate between its directories.
        moves = [Move(("orders", index), (1,), (2, 1), MB, {2: str(second)}) for index in range(4)]
        async with real.operator() as executor:
            cluster_id = (await executor.admin.identity()).cluster_id
            journal = MoveJournal.create(tmp_path, cluster_id, moves, BatchSettings(10 * MB, 1.0, 2))
            evidence = await run_moves(
                ApplyContext(executor.admin, WaitPolicy(), 10, lambda _: None), journal
            )
        assert (evidence.done, evidence.is_complete) == ("Reassigned 4 partitions.", True)
        assert sorted(path.name for path in second.glob("orders-*")) == [
            f"orders-{index}" for index in range(4)
        ]
        wait_until(
            lambda: {seen.leader for seen in real.client.topic("orders").values()} == {2},
            SERVER_PATIENCE_S,
            "the new preferred leaders",
        )
        assert throttles(real) == {}
