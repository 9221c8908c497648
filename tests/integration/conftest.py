"""Shared KRaft and ZooKeeper clusters. Each starts on first use, and a process runs only one at a time."""

import shutil
import signal
import time
from collections.abc import Callable, Generator, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient

from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.conftest import phase_of
from tests.integration.secured import Secured
from tests.support.clients import independent
from tests.support.clients.independent import Librdkafka
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.programs.recorder import Recorder

HERE: Final = Path(__file__).parent
HEAL_TIMEOUT_S: Final = 300.0
REQUEST_TIMEOUT_S: Final = 5.0
POLL_INTERVAL_S: Final = 0.2
RECORDED_S: Final = "3600"
"""The recorder's time limit, which stops it if the test run is killed."""


MAX_WARNING_LINES: Final = 40
TRANSACTIONS: Final = "__transaction_state"
PRODUCER_ID_S: Final = 10.0
TOPOLOGIES: Final = {
    "kraft": SandboxSpec(SandboxMode.KRAFT, Path()),
    "combined": SandboxSpec(SandboxMode.KRAFT, Path(), controllers=1, is_combined=True),
    "zookeeper": SandboxSpec(SandboxMode.ZOOKEEPER, Path()),
}
"""The shared clusters by their test IDs. Each has three brokers.

`combined` needs three JVMs instead of six, and has long timeouts. The other two also serve the tests with faults.
"""


class SharedSandboxes:
    """Runs at most one sandbox, and stops it when a test requests another topology.

    The sandbox is replaced after a test fails. Otherwise a stuck server, such as a coordinator that never finishes
    loading or a controller that rejects every registration, would fail all later tests.
    """

    def __init__(self, directory: Path, *, are_recorded: bool) -> None:
        self._directory = directory
        self._are_recorded = are_recorded
        self._current: Sandbox | None = None
        self._topology = ""
        self._recorder: Recorder | None = None
        self._has_failed = False

    def record_failure(self) -> str:
        """Schedule the sandbox's replacement, and return the servers' latest warnings."""
        if self._current is None:
            return ""
        self._has_failed = True
        logs = sorted((self._directory / self._topology / "logs").glob("*.log"))
        lines = [
            f"{log.stem}: {line}" for log in logs for line in log.read_text(errors="replace").splitlines()
        ]
        warnings = [line for line in lines if " WARN " in line or " ERROR " in line or " FATAL " in line]
        return "\n".join(sorted(warnings, key=lambda line: line.partition(": ")[2])[-MAX_WARNING_LINES:])

    def of(self, topology: str) -> Sandbox:
        """Return a running sandbox with one of the `TOPOLOGIES`, starting it if necessary."""
        if self._current is None or self._has_failed or topology != self._topology:
            self.stop()
            spec = replace(TOPOLOGIES[topology], data_dir=self._directory / topology)
            self._current = new_sandbox(spec, has_faults=not spec.is_combined)
            self._topology = topology
            self._current.up()
            if self._are_recorded:
                path = self._directory / f"{topology}.ktui"
                path.unlink(missing_ok=True)
                self._recorder = Recorder(self._current, path, "--for", RECORDED_S)
        return self._current

    def recorder_of(self, sandbox: Sandbox) -> Recorder:
        """Return the recorder that was started with the sandbox."""
        assert sandbox is self._current
        assert self._recorder is not None
        return self._recorder

    def stop(self) -> None:
        """Stop the running sandbox and its recorder, if any."""
        if self._recorder is not None:
            self._recorder.end(signal.SIGKILL)
            self._recorder = None
        if self._current is not None:
            discard(self._current)
            self._current = None
            self._has_failed = False


SHARED: Final = pytest.StashKey[SharedSandboxes]()


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run each test that uses `cluster` in the modes that it is marked for, or in both if it has no marker."""
    if "cluster" not in metafunc.fixturenames:
        return
    named = [mode for mode in SandboxMode if metafunc.definition.get_closest_marker(mode)]
    # Faults need dedicated controllers: killing a combined node would also take away the quorum.
    is_dedicated = "healed" in metafunc.fixturenames or metafunc.definition.get_closest_marker(
        "dedicated_controllers"
    )
    topologies = {
        SandboxMode.KRAFT: "kraft" if is_dedicated else "combined",
        SandboxMode.ZOOKEEPER: "zookeeper",
    }
    kinds = [
        pytest.param(topologies[mode], marks=getattr(pytest.mark, mode.value))
        for mode in named or SandboxMode
    ]
    metafunc.parametrize("cluster", kinds, indirect=True)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the tests that use a shared cluster, and retry a test only if a server failed to start."""
    for item in items:
        if "sandboxes" in getattr(item, "fixturenames", ()):
            item.add_marker(pytest.mark.integration)
        if item.get_closest_marker("integration"):
            item.add_marker(pytest.mark.flaky(reruns=1, only_rerun=["NodeFailedError"]))
    _leave_repetitions_to_test_all(items)


def _leave_repetitions_to_test_all(items: list[pytest.Item]) -> None:
    """Leave the ZooKeeper case of a test that also runs on KRaft to `test-all`, unless it is marked `both_kinds`."""
    on_kraft = {_function_of(item) for item in items if item.get_closest_marker(SandboxMode.KRAFT)}
    for item in items:
        marked = {mark.name for mark in item.iter_markers()}
        if (
            SandboxMode.ZOOKEEPER in marked
            and marked.isdisjoint((SandboxMode.KRAFT, "both_kinds"))
            and _function_of(item) in on_kraft
        ):
            item.add_marker(pytest.mark.extended)


def _function_of(item: pytest.Item) -> str:
    return item.nodeid.partition("[")[0]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Record the cluster's mode before the fixtures run, because they send requests too."""
    is_marked = item.get_closest_marker(SandboxMode.ZOOKEEPER) is not None
    independent.is_on_zookeeper = is_marked or SandboxMode.ZOOKEEPER in item.name


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Attach the servers' warnings to a failure, and schedule the sandbox's replacement."""
    report = yield
    sandboxes = getattr(item, "funcargs", {}).get("sandboxes")
    if report.failed and sandboxes is not None and (warnings := sandboxes.record_failure()):
        report.sections.append(("last warnings of the servers", warnings))
    return report


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    """Stop the shared cluster before a file that does not use it. Even when idle, it slows down other tests."""
    shared = item.session.stash.get(SHARED, None)
    if shared is not None and nextitem is not None and not _file_uses_shared_cluster(nextitem):
        shared.stop()


def _file_uses_shared_cluster(item: pytest.Item) -> bool:
    return item.path.is_relative_to(HERE) and any(
        other.parent is item.parent and "cluster" in other.fixturenames and phase_of(other) == phase_of(item)
        for other in item.session.items
    )


@pytest.fixture(scope="session")
def sandboxes(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[SharedSandboxes]:
    """Provide the shared sandboxes, and stop the running one at the end of the session."""
    directory = tmp_path_factory.mktemp("sandboxes")
    are_recorded = any(
        "cluster_recorder" in getattr(item, "fixturenames", ()) for item in request.session.items
    )
    shared = request.session.stash[SHARED] = SharedSandboxes(directory, are_recorded=are_recorded)
    yield shared
    shared.stop()
    shutil.rmtree(directory, ignore_errors=True)


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
    ],
)
def secured(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    """Provide a cluster with users, an authorizer and a listener for every security protocol."""
    directories = tmp_path_factory.mktemp("secured"), tmp_path_factory.mktemp("state")
    made = Secured(request.param, *directories, has_faults=True)  # Renewing a certificate needs a restart.
    try:
        made.sandbox.up()
        yield made
    finally:
        discard(made.sandbox)


@pytest.fixture(autouse=True)
def no_unanswered_requests() -> None:
    """Keep a process that an earlier test killed from withholding the requests of this one."""
    for record in (default_state_directory() / "unanswered").glob("*/*.json"):
        record.write_bytes(b"")


@pytest.fixture
def cluster(request: pytest.FixtureRequest, sandboxes: SharedSandboxes) -> Sandbox:
    """Provide the shared cluster, once for each mode."""
    return sandboxes.of(request.param)


@pytest.fixture
def cluster_recorder(cluster: Sandbox, sandboxes: SharedSandboxes) -> Recorder:
    """Provide a recorder that has been running since the cluster started. Only one test may stop it."""
    return sandboxes.recorder_of(cluster)


@pytest.fixture
def healed(cluster: Sandbox) -> Iterator[Sandbox]:
    """Provide a cluster for fault injection. All nodes are up and in sync before and after the test."""
    heal(cluster)
    yield cluster
    heal(cluster)


@pytest.fixture
def emptied(healed: Sandbox) -> Sandbox:
    """A healed cluster without the topics of earlier tests, whose replicas would change the impact of a fault."""
    client = Librdkafka(healed.bootstrap_servers)
    for topic in client.metadata().topics:
        if not topic.startswith("__"):
            client.delete(topic)
    return healed


def heal(cluster: Sandbox) -> None:
    """Bring back every node, then wait until every replica is in sync and transactions can begin."""
    _wait_until_in_sync(cluster)
    if cluster.zookeeper and not _gives_producer_ids(cluster):
        restart_brokers(cluster)


def restart_brokers(cluster: Sandbox) -> None:
    """Kill all brokers at once, restart them, and wait until they are in sync."""
    for node in cluster.status().nodes:
        if node.name.startswith("broker"):
            cluster.inject_fault(FaultAction.KILL, node.name)
    _wait_until_in_sync(cluster)


def _gives_producer_ids(cluster: Sandbox) -> bool:
    """Return whether a transactional producer can start.

    In Kafka 3.9 with ZooKeeper, a broker may never retry a request for producer IDs if the controller dies during it.
    """
    servers = {"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0}
    if TRANSACTIONS not in AdminClient(servers).list_topics(timeout=REQUEST_TIMEOUT_S).topics:
        return True
    try:
        Producer({**servers, "transactional.id": f"after-harm-{uuid4().hex}"}).init_transactions(
            PRODUCER_ID_S
        )
    except KafkaException:
        return False
    return True


def _wait_until_in_sync(cluster: Sandbox) -> None:
    cluster.up()
    client = AdminClient({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
    until = time.monotonic() + HEAL_TIMEOUT_S
    while (short := out_of_sync(client)) is None or short:
        if time.monotonic() > until:
            pytest.fail(f"not in sync after {HEAL_TIMEOUT_S:.0f} s: {short or 'no response'}")
        time.sleep(POLL_INTERVAL_S)


def out_of_sync(client: AdminClient) -> list[str] | None:
    """Return the partitions that are under-replicated or offline, or None if no broker responds."""
    try:
        topics = client.list_topics(timeout=REQUEST_TIMEOUT_S).topics
    except KafkaException:
        return None
    return [
        f"{topic.topic}-{partition.id}"
        for topic in topics.values()
        for partition in topic.partitions.values()
        if partition.leader < 0 or set(partition.isrs) != set(partition.replicas)
    ]


@pytest.fixture
def new_topic(cluster: Sandbox) -> Iterator[Callable[..., str]]:
    """Provide a function that creates topics, which are deleted after the test."""
    client = Librdkafka(cluster.bootstrap_servers)
    made = []

    def make(partitions: int = 1, replicas: int = 3, **settings: str) -> str:
        name = f"tail-{uuid4().hex[:8]}"
        client.create(
            name, partitions, replicas, settings={k.replace("_", "."): v for k, v in settings.items()}
        )
        made.append(name)
        return name

    yield make
    for name in made:
        client.delete(name)
