"""Leaving the console while a healthy broker is responding does not withhold the requests of later commands."""

import asyncio
import sys
import threading
from pathlib import Path

import pytest

from ktui.adapters.client.connections.blocking import slots
from ktui.adapters.client.connections.blocking.guard import unanswered_brokers
from tests.adapters.client.connections.blocking.guard_helpers import CLUSTER_ID, until
from tests.adapters.client.connections.blocking.zookeeper_brokers import stub_cluster
from tests.support.patience import PROCESS_PATIENCE_S

CONSOLE = """
import asyncio, sys, time
from ktui.adapters.common.addresses import Address
from ktui.adapters.client.connections.blocking import guard, slots
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.feed import Feed
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.tui.tty import terminal

async def describe_forever(**_):
    while True:
        await fetch_topic_settings(feed.cluster.pool.bootstrap_link(Lane.BULK, timeout_s=600), ["orders"], [])

guard.DRAIN_S = slots.DRAIN_S = 600
terminal._FEED_STOP_TIMEOUT_S = 0
feed = Feed(ConnectionConfig(bootstrap_servers=(Address("127.0.0.1", int(sys.argv[1])),), configs_from_brokers=True))
feed.cluster.pool.identity = None
feed.cluster.run = describe_forever
feed.start(lambda picture: None)
sys.stdin.readline()
print(flush=True)
exec(sys.argv[2])
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "leave",
    [
        pytest.param("feed.stop(0); time.sleep(0.05); terminal.leave(0, feed)", id="quit"),
        pytest.param("terminal.abandon()", id="terminal-closed"),
        pytest.param("terminal.exit_now(130)", id="interrupted-while-loading"),
    ],
)
async def test_tui_waits_for_a_pending_zookeeper_backed_request_before_it_exits(
    leave: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    async with stub_cluster() as cluster, asyncio.timeout(PROCESS_PATIENCE_S):
        cluster.zookeeper_up.clear()
        pipe = asyncio.subprocess.PIPE
        arguments = ("-c", CONSOLE, str(cluster.addresses[1].port), leave)
        console = await asyncio.create_subprocess_exec(sys.executable, *arguments, stdin=pipe, stdout=pipe)
        assert console.stdin is not None
        assert console.stdout is not None
        try:
            await until(lambda: cluster.blocked[1])
            console.stdin.write(b"\n")
            await console.stdout.readline()
            asyncio.get_running_loop().call_later(0.3, cluster.zookeeper_up.set)  # a slow response
            await console.wait()
        finally:
            if console.returncode is None:
                console.kill()
            await console.communicate()
    assert unanswered_brokers(CLUSTER_ID) == []


def test_lock_on_a_brokers_state_file_cannot_be_acquired_while_the_process_is_exiting(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    lock = slots.FileLock(tmp_path / "1.json")
    exiting = threading.Event()
    monkeypatch.setattr(slots, "_EXITING", exiting)
    exiting.set()
    assert not lock.try_acquire()
    exiting.clear()
    assert lock.try_acquire()
    lock.release()
