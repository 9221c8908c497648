"""Measures baselines: the time to receive the same bytes from the same servers and discard them."""

import asyncio
import os
import socket
import subprocess
import threading
import time
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from ktui.tui.tty.terminal import tune_for_responsiveness
from tests.benchmarks.peers.clusters import BenchCluster
from tests.benchmarks.peers.commands import SEARCHED, listings, tail
from tests.benchmarks.peers.figures import BASELINE, Figures
from tests.benchmarks.peers.offsets_sweep import NEWEST, Sweep
from tests.benchmarks.peers.runs import Command, RunCost, run
from tests.benchmarks.peers.tools import Tool
from tests.support.network.non_kafka_servers import black_hole
from tests.support.network.recorded_traffic import PART, RecordingProxy
from tests.support.observed_source import loaded_source
from tests.support.programs.terminal import ROOT

PARTITIONS_A_TOPIC: Final = 20


def compare_status(tool: Tool, cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Compare `ktui status` with its baseline."""
    status = listings({tool.name: tool}, cluster, is_whole=False)[tool.name]
    _compare_with_baseline(status, cluster, figures, "connected", runs)


def compare_zookeeper_load(cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Compare the console's initial load from ZooKeeper with its baseline."""

    async def load(config: ZkConfig = NO_ZK_CONFIG) -> float:
        async with loaded_source(cluster.coordinators, config) as (_, seconds):
            return seconds

    tune_for_responsiveness()
    with RecordingProxy() as proxy:
        asyncio.run(load(ZkConfig(via=parse_via(f"socks5://{proxy.address}"))))
        taken = [(asyncio.run(load()), proxy.time_replay()[0]) for _ in range(runs)]
    figures.note("connected", "ktui", [ours for ours, _ in taken])
    figures.note("connected", BASELINE, [baseline for _, baseline in taken])


def compare_search(tool: Tool, cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Compare a key search of all partitions with its baseline."""
    _compare_with_baseline(
        tail(tool, cluster, SEARCHED, "--all-partitions"), cluster, figures, "search_connected", runs
    )


def _compare_with_baseline(
    command: Command, cluster: BenchCluster, figures: Figures, row: str, runs: int
) -> None:
    with RecordingProxy() as proxy:
        ran = run(replace(command, words=(*command.words, "--via", f"socks5://{proxy.address}")))
        ours: list[float] = []
        baseline: list[float] = []
        while isinstance(ran, RunCost) and len(ours) < runs:
            if isinstance(ran := run(command), RunCost):
                ours.append(ran.seconds - _until_connecting(command.words, cluster))
                baseline.append(proxy.time_replay()[0])
    if isinstance(ran, str):
        raise RuntimeError(f"{row}: {ran}")
    figures.note(row, "ktui", ours)
    figures.note(row, BASELINE, baseline)


def _until_connecting(words: Sequence[str], cluster: BenchCluster) -> float:
    """Return the seconds from the start of the command to its first connection."""
    with black_hole() as server:
        addresses = (cluster.servers, cluster.coordinators)
        elsewhere = [server.address if word in addresses else word for word in words]
        began = time.monotonic()
        process = subprocess.Popen(
            elsewhere,
            env={**os.environ, "PYTHONPATH": str(ROOT / "src")},
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        while not server.connected_at and process.poll() is None:
            time.sleep(0.001)
        process.kill()
        process.wait()
        return server.connected_at[0] - began


def compare_offsets(figures: Figures) -> None:
    """Compare decoding the end offsets of 200,000 partitions with only receiving them."""
    sweep = Sweep(NEWEST, PARTITIONS_A_TOPIC)
    sweep.run()
    sweep.run()
    ours = []
    baseline = []
    for _ in range(5):
        began = time.monotonic()
        sweep.run()
        ours.append(1000 * (time.monotonic() - began))
        baseline.append(1000 * seconds_to_receive(sweep.answers))
    figures.note("offsets", "ktui", ours)
    figures.note("offsets", BASELINE, baseline)


def seconds_to_receive(answers: Sequence[bytes]) -> float:
    """Return the seconds that it takes to read these responses from a socket."""
    source, sink = socket.socketpair()
    with source, sink:
        sending = threading.Thread(target=source.sendall, args=(b"".join(answers),))
        room = bytearray(PART)
        left = sum(map(len, answers))
        began = time.monotonic()
        sending.start()
        while left:
            left -= sink.recv_into(room)
        sending.join()
        return time.monotonic() - began
