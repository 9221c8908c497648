"""Following the metadata log for a long time, on the newest release and on 3.9.

Kafka 3.9 does not complete a fetch when only the high watermark advances. Snapshots and log cleaning are frequent
here, so that the log start overtakes a paused reader.
"""

import asyncio
import threading
import time
from collections.abc import Iterator
from typing import Any, Final

import pytest

from ktui.adapters.cluster.events import Gap
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.conftest import heal
from tests.integration.metadata_log_helpers import collect_events, is_followed, log_target, wait_until_equal
from tests.support.clients.independent import quorum_leader, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.clusters.log_workload import LogWorkload
from tests.support.live import Live

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended, pytest.mark.timeout(900)]

VERSIONS: Final = ("4.4", "3.9")
FREQUENT_SNAPSHOTS: Final = {
    "metadata.log.max.record.bytes.between.snapshots": "4000",
    "metadata.log.segment.ms": "2000",
    "metadata.max.retention.ms": "5000",
    "metadata.max.retention.bytes": "1000",
}
ROUNDS: Final = 2
CLEANED_S: Final = 200.0
"""The log is cleaned once a minute."""


@pytest.fixture(scope="module", params=VERSIONS)
def busy(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sandbox]:
    folder = tmp_path_factory.mktemp(request.param)
    spec = SandboxSpec(SandboxMode.KRAFT, folder, 3, 3, FREQUENT_SNAPSHOTS, kafka_version=request.param)
    with running_sandbox(spec, has_faults=True) as sandbox:
        yield sandbox


def test_state_read_from_the_metadata_log_stays_correct_through_repeated_node_failures(busy: Sandbox) -> None:
    work = LogWorkload(busy.bootstrap_servers, seed=7)
    with Live(log_target(busy)) as live:
        live.wait(is_followed)
        for number in range(ROUNDS):
            work.run(40)
            wait_until_equal(live, busy)
            broker = number % 3 + 1
            busy.inject_fault(FaultAction.KILL, f"broker-{broker}")
            live.wait(lambda s, b=broker: s.broker(b).state is BrokerState.MISSING, 40)  # type: ignore[misc]
            work.run(10)
            leader = quorum_leader(f"{busy.bootstrap_controllers}").id
            busy.inject_fault(FaultAction.KILL, f"controller-{leader}")
            live.wait(lambda s, x=leader: s.controller is not None and s.controller.id != x, 40)  # type: ignore[misc]
            work.run(10)
            heal(busy)
            wait_until_equal(live, busy)
            assert is_followed(live.snapshot)
    work.clean()


def test_metadata_log_reader_reports_a_gap_if_it_falls_behind_the_log_start_offset(busy: Sandbox) -> None:
    work = LogWorkload(busy.bootstrap_servers, seed=11)
    with Live(log_target(busy)) as live:
        live.wait(is_followed)
        log = live.feed.cluster.sources[0]
        assert log is not None
        follow = log._follower.follow
        events = collect_events(live)

        is_suspended = threading.Event()

        async def suspended(_: Any) -> None:
            is_suspended.set()
            await asyncio.sleep(0.2)

        log._follower.follow = suspended  # type: ignore[method-assign]
        # The fetch in flight can still advance the offset.
        wait_until(is_suspended.is_set, 30, "the follower is suspended")
        before = log._follower.offset
        until = time.monotonic() + CLEANED_S
        while (start := log_start(busy)) <= before:
            assert time.monotonic() < until, f"the log still starts at {start}"
            work.run(5)
        log._follower.follow = follow  # type: ignore[method-assign]
        wait_until(lambda: any(isinstance(event, Gap) for event in events), 30, "a gap is told")
        live.wait(is_followed)
        wait_until_equal(live, busy)
        gaps = [event.reason for event in events if isinstance(event, Gap)]
        assert len(gaps) == 1
        assert f"from offset {before:,}" in gaps[0]
    work.clean()


def log_start(sandbox: Sandbox) -> int:
    """Return the start offset of the leader's metadata log."""
    from ktui.adapters.client.connections.lane import Lane
    from ktui.adapters.client.connections.pool import BrokerPool
    from ktui.adapters.client.requests.metadata_log import fetch_log
    from ktui.adapters.common.addresses import Address

    leader = quorum_leader(f"{sandbox.bootstrap_controllers}")
    port = next(node.port for node in sandbox.status().nodes if node.id == leader.id)

    async def ask() -> int:
        pool = BrokerPool(())
        link = pool.link(Address("127.0.0.1", port), Lane.LOG, timeout_s=10)
        fetched = await fetch_log(
            link, leader.high_watermark, last_epoch=leader.epoch, leader_epoch=leader.epoch,
            high_watermark=-1, cluster_id=None, wait_s=0,
        )  # fmt: skip
        await pool.close()
        return fetched.log_start

    return asyncio.run(ask())
