"""An hour of faults with traffic, groups and connectors, recorded into a directory by a recorder that is killed."""

import os
import random
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import psutil
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.common.web_address import parse_web_addresses
from ktui.adapters.connectors.model import ConnectorsSnapshot
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.adapters.recordings.directories.files import list_recordings
from ktui.adapters.recordings.directories.tape import open_directory_tape
from ktui.adapters.recordings.player import Player
from ktui.adapters.sandbox.connect.sample_connectors import FAILING_SINK, TOPIC
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.traffic import Traffic
from tests.integration.connect_worker import WithConnect
from tests.integration.real import Real
from tests.integration.recording_helpers import PLANTED, stable_fields, target_of, unpacked
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.live import Live, is_fully_loaded
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.recorder import Recorder, end_of, recording

pytestmark = [pytest.mark.integration, pytest.mark.extended]

MINUTES: Final = float(os.environ.get("KTUI_TEST_RECORD_MINUTES", "60"))
"""How long test-all injects faults. Some past bugs appeared only after half an hour."""
MOST_BYTES_AN_HOUR: Final = 150_000_000
LOST_S: Final = 2.0
"""A frame is written once a second."""
QUIET_S: Final = 20.0
POLL_S: Final = 1.0
NODES: Final = ("broker-1", "broker-2", "broker-3")
LEAKY: Final = "leaky"


@pytest.fixture(
    params=[pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode]
)
def busy(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[WithConnect]:
    """Start three brokers, a Connect worker, producers, and a healthy, a slow and a stuck group."""
    spec = SandboxSpec(request.param, tmp_path / "cluster", len(NODES), 1, connect_workers=1)
    with ExitStack() as stack:
        sandbox = stack.enter_context(running_sandbox(spec, has_faults=True))
        traffic = Traffic(sandbox.bootstrap_servers, len(NODES))
        stack.callback(traffic.stop)
        traffic.start()
        yield WithConnect(sandbox, spec, Real.of(sandbox, tmp_path / "state"))


def until(fact: Callable[[], object], what: str) -> None:
    limit = time.monotonic() + 3 * SERVER_PATIENCE_S
    while not fact():
        assert time.monotonic() < limit, what
        time.sleep(POLL_S)


def seen_by_both(
    groups: GroupsSnapshot, connectors: ConnectorsSnapshot, problems: ProblemsSnapshot
) -> dict[str, Any]:
    """Return what two observers agree on. One that has run for longer knows more about groups."""
    return {
        "groups": [(group.name, group.type) for group in groups.listed],
        "connectors": {each.key: each.assignments for each in connectors.connectors or ()},
        "wrong": {
            (each.key, each.severity) for each in problems.counted_problems if each.subject.group is None
        },
    }


def shown_by(player: Player) -> dict[str, Any]:
    shown = player.shown
    return {
        **stable_fields(player.snapshot),
        **seen_by_both(shown.groups(), shown.connectors(), problems_in(player)),
    }


def problems_in(player: Player) -> ProblemsSnapshot:
    return player.shown.problems() or NOT_CHECKED


class Run:
    """Injects faults, and keeps what the recording showed at certain times."""

    def __init__(self, busy: WithConnect, live: Live, recorder: Recorder) -> None:
        self.busy = busy
        self.live = live
        self.recorder = recorder
        self.moments: list[tuple[float, dict[str, Any]]] = []
        self.faults = 0
        self._rng = random.Random(5)
        self._admin = AdminClient({"bootstrap.servers": busy.sandbox.bootstrap_servers, "log_level": 0})

    def until_recorded(self, what: str, fact: Callable[[Player], object]) -> None:
        def is_met(player: Player) -> bool:
            if is_found := bool(fact(player)):
                self.moments.append((player.at, shown_by(player)))
            return is_found

        until(lambda: self.recorder.shows(is_met), f"not recorded: {what}")

    def until_same_as_live(self) -> None:
        def lived() -> dict[str, Any]:
            now = self.live.feed.cluster_state
            return {**stable_fields(now.snapshot), **seen_by_both(now.groups, now.connectors, now.problems)}

        try:
            self.until_recorded("what is live", lambda player: shown_by(player) == lived())
        except AssertionError:
            assert shown_by(end_of(self.recorder.path)) == lived(), self.recorder.stderr_path.read_text()

    def inject_and_recover(self) -> None:
        """Inject a fault into one node, usually a broker, and wait until the cluster has recovered."""
        sandbox = self.busy.sandbox
        rng = self._rng
        others = [node.name for node in sandbox.status().nodes if node.name not in NODES]
        node = rng.choice((*NODES, *NODES, *others))
        fault, cure = rng.choice(
            ((FaultAction.KILL, FaultAction.RESTART), (FaultAction.HANG, FaultAction.RESUME))
        )
        sandbox.inject_fault(fault, node)
        if node in NODES:
            keys = {f"broker-{state}:{node[-1]}" for state in ("missing", "fenced")}
            self.until_recorded(f"{node} is away", lambda player: keys & problems_in(player).by_key.keys())
        time.sleep(rng.uniform(1, 12))
        sandbox.inject_fault(cure, node)
        self.faults += 1
        with suppress(OSError):  # the worker may be rebalancing
            self.busy.request(f"/connectors/{FAILING_SINK}/restart?includeTasks=true", method="POST")
        for done in self._admin.create_topics([NewTopic(f"long-{self.faults}", 3, 3)]).values():
            done.exception(SERVER_PATIENCE_S)
        self.live.wait(
            lambda s: is_fully_loaded(s) and not s.topics.health.under_replicated, 3 * SERVER_PATIENCE_S
        )
        self.until_same_as_live()
        time.sleep(QUIET_S)

    def inject_faults_until(self, end: float) -> None:
        while time.monotonic() < end:
            self.inject_and_recover()

    def kill_recorder(self) -> float:
        """Kill the recorder, and return how many seconds of the recording were lost."""
        flushed_at = open_directory_tape(self.recorder.path).ends_at
        killed_at = time.time()
        self.recorder.end(signal.SIGKILL)
        tape = open_directory_tape(self.recorder.path)
        assert (tape.ends_at >= flushed_at, tape.damage) == (True, None)
        return killed_at - tape.ends_at


def plant_a_leak(busy: WithConnect) -> None:
    """Create a connector whose task fails with its password in the trace."""
    config = {
        "connector.class": "FileStreamSinkConnector",
        "topics": TOPIC,
        "file": f"/nonexistent/{PLANTED}-password",
        "connection.password": f"{PLANTED}-password",
        "harmless.name": f"{PLANTED}-other",
    }

    def is_made() -> bool:
        with suppress(OSError):
            return bool(busy.request(f"/connectors/{LEAKY}/config", config, "PUT"))
        return False

    until(is_made, "the connector is made")
    busy.wait_for(LEAKY, "RUNNING", "FAILED")
    assert PLANTED in busy.request(f"/connectors/{LEAKY}/status")["tasks"][0]["trace"]


def has_stuck_group(player: Player) -> bool:
    """Return whether the recording shows the stuck group with its lag and its member."""
    detail = player.shown.groups().details.get("reports")
    is_read = (
        detail is not None
        and detail.description is not None
        and bool(detail.description.members and detail.partitions)
    )
    return is_read and any(each.subject.group == "reports" for each in problems_in(player).problems)


def opened(folder: Path, at: float) -> tuple[dict[str, Any], float, float, float]:
    """Open the recording, and return its state, the CPU and wall time, and the CPU time with history."""
    began = time.thread_time(), time.monotonic()
    player = Player(open_directory_tape(folder))
    player.seek(at, with_past=False)
    player.rates()
    shown = shown_by(player)
    processor_s = time.thread_time() - began[0]
    clock_s = time.monotonic() - began[1]
    player.load_history()
    assert shown_by(player) == shown
    return shown, processor_s, clock_s, time.thread_time() - began[0]


@pytest.mark.timeout(int(60 * MINUTES + 1_500))
def test_replay_matches_what_the_live_console_showed_during_a_long_run_of_faults(
    busy: WithConnect, tmp_path: Path, report: Report
) -> None:
    folder = tmp_path / "recordings"
    sandbox = busy.sandbox
    folder.mkdir()
    plant_a_leak(busy)
    of = replace(target_of(sandbox), connect=parse_web_addresses((busy.url,), "a worker"))
    with Live(of) as live, ExitStack() as stack:
        run = Run(busy, live, stack.enter_context(recording(sandbox, folder, *busy.at)))
        run.until_recorded("the task that failed", lambda p: f"task-failed:{LEAKY}" in problems_in(p).by_key)
        began = time.monotonic()
        run.until_recorded("the group that is stuck", has_stuck_group)
        run.inject_faults_until(began + 0.8 * 60 * MINUTES)
        memory = psutil.Process(run.recorder.process.pid).memory_info().rss
        lost_s = run.kill_recorder()
        run.recorder = stack.enter_context(recording(sandbox, folder, *busy.at))
        run.inject_faults_until(began + 60 * MINUTES + LOST_S)
        run.until_same_as_live()
        lost_s = max(lost_s, run.kill_recorder())
    sandbox.down()
    tape = open_directory_tape(folder)
    [own] = folder.iterdir()
    files = [each.path for each in list_recordings(own)]
    seconds = tape.ends_at - tape.begins_at
    size = sum(path.stat().st_size for path in files)
    moments = [*(tape.begins_at + seconds * step / 60 for step in range(61)), *(at for at, _ in run.moments)]
    found = {at: opened(folder, at) for at in moments}
    processor_s, clock_s, past_s = (max(each[which] for each in found.values()) for which in (1, 2, 3))
    report(
        "recorded", f"{seconds:.0f} s, {run.faults} faults, {len(files)} files, {memory >> 20} MiB resident"
    )
    report("its size", f"{size:,} bytes", f"{MOST_BYTES_AN_HOUR * seconds / 3600:,.0f}")
    report(f"slowest of {len(found)} moments, processor", f"{processor_s:.2f} s")
    report("the same by the clock", f"{clock_s:.2f} s at load {os.getloadavg()[0]:.1f}")
    report("with the events of the half hour before, processor", f"{past_s:.2f} s")
    report("lost by kill -9", f"{lost_s:.1f} s")
    assert seconds >= 60 * MINUTES - LOST_S
    assert size < MOST_BYTES_AN_HOUR * seconds / 3600
    assert all(found[at][0] == shown for at, shown in run.moments)
    content = b"".join(map(unpacked, files))
    assert b"/nonexistent/***" in content
    assert PLANTED.encode() not in content
