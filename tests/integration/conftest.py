"""Clusters that the tests share: one of each kind, started when the first test needs it; one at a time in a process."""

from __future__ import annotations

import shutil
import signal
import time
from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient

from ktui.adapters.changes.audit import default_state_folder
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.secured import Secured
from tests.support.clients import independent
from tests.support.clients.independent import Librdkafka
from tests.support.programs.recorder import Recorder

HERE: Final = Path(__file__).parent
HEAL_TIMEOUT_S: Final = 300.0
ASK_TIMEOUT_S: Final = 5.0
ASK_PAUSE_S: Final = 0.2
RECORDED_S: Final = "3600"
"""At most: a recorder outlives tests that are killed."""


MOST_LINES: Final = 40
TRANSACTIONS: Final = "__transaction_state"
PRODUCER_ID_S: Final = 10.0


class SharedSandboxes:
    """At most one is running; asking for the other kind ends it. After a test that failed its brokers are started anew.

    A broker that a test drove into a corner, such as a coordinator that never ends loading, would fail all after it.
    """

    def __init__(self, folder: Path, *, are_recorded: bool) -> None:
        self._folder = folder
        self._are_recorded = are_recorded
        self._current: Sandbox | None = None
        self._mode: SandboxMode | None = None
        self._recorder: Recorder | None = None
        self._is_doubtful = False

    def doubt(self) -> str:
        """Note that a test has failed; returns the last that the servers complained of."""
        if self._current is None:
            return ""
        self._is_doubtful = True
        logs = sorted((self._folder / str(self._mode) / "logs").glob("*.log"))
        lines = [
            f"{log.stem}: {line}" for log in logs for line in log.read_text(errors="replace").splitlines()
        ]
        warnings = [line for line in lines if " WARN " in line or " ERROR " in line or " FATAL " in line]
        return "\n".join(sorted(warnings, key=lambda line: line.partition(": ")[2])[-MOST_LINES:])

    def of(self, mode: SandboxMode) -> Sandbox:
        """The running sandbox of this kind."""
        if self._is_doubtful and self._current is not None and mode is self._mode:
            restart_brokers(self._current)
            self._is_doubtful = False
        if self._current is None or mode is not self._mode:
            self.stop()
            self._current = Sandbox(SandboxSpec(mode, self._folder / mode), is_guarded=True)
            self._mode = mode
            self._current.up()
            if self._are_recorded:
                path = self._folder / f"{mode}.ktui"
                path.unlink(missing_ok=True)
                self._recorder = Recorder(self._current, path, "--for", RECORDED_S)
        return self._current

    def recorder_of(self, sandbox: Sandbox) -> Recorder:
        """The one that was started with it."""
        assert sandbox is self._current
        assert self._recorder is not None
        return self._recorder

    def stop(self) -> None:
        """End whichever runs."""
        if self._recorder is not None:
            self._recorder.end(signal.SIGKILL)
            self._recorder = None
        if self._current is not None:
            self._current.down(deletes_data=True)
            self._current = None
            self._is_doubtful = False


SHARED: Final = pytest.StashKey[SharedSandboxes]()


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run a test of `cluster` on the kinds it is marked for, or on both."""
    if "cluster" not in metafunc.fixturenames:
        return
    named = [mode for mode in SandboxMode if metafunc.definition.get_closest_marker(mode)]
    kinds = [
        pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value))
        for mode in named or SandboxMode
    ]
    metafunc.parametrize("cluster", kinds, indirect=True)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the tests that ask for a shared cluster; what fails on real servers is tried once more, and told."""
    for item in items:
        if "sandboxes" in getattr(item, "fixturenames", ()):
            item.add_marker(pytest.mark.integration)
        if item.get_closest_marker("integration"):
            item.add_marker(pytest.mark.flaky(reruns=1))
    _leave_repetitions_to_test_all(items)


def _leave_repetitions_to_test_all(items: list[pytest.Item]) -> None:
    """A test that runs on KRaft is tried on ZooKeeper by `test-all`, unless it is marked `both_kinds`."""
    on_kraft = {_function_of(item) for item in items if item.get_closest_marker(SandboxMode.KRAFT)}
    for item in items:
        marked = {mark.name for mark in item.iter_markers()}
        if (
            SandboxMode.ZOOKEEPER in marked
            and marked.isdisjoint((SandboxMode.KRAFT, "both_kinds"))
            and _function_of(item) in on_kraft
        ):
            item.add_marker(pytest.mark.matrix)


def _function_of(item: pytest.Item) -> str:
    return item.nodeid.partition("[")[0]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Before its fixtures, which ask the cluster too."""
    is_marked = item.get_closest_marker(SandboxMode.ZOOKEEPER) is not None
    independent.is_on_zookeeper = is_marked or SandboxMode.ZOOKEEPER in item.name


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Show with a failure what the servers said, and distrust them."""
    report = yield
    sandboxes = getattr(item, "funcargs", {}).get("sandboxes")
    if report.failed and sandboxes is not None and (warnings := sandboxes.doubt()):
        report.sections.append(("last warnings of the servers", warnings))
    return report


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    """End the cluster after the last test on real servers: even idle, it slows the thousands that follow."""
    shared = item.session.stash.get(SHARED, None)
    if shared is not None and nextitem is not None and not nextitem.path.is_relative_to(HERE):
        shared.stop()


@pytest.fixture(scope="session")
def sandboxes(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[SharedSandboxes]:
    """What the clusters come from; ends the last one."""
    folder = tmp_path_factory.mktemp("sandboxes")
    are_recorded = any(
        "from_the_start" in getattr(item, "fixturenames", ()) for item in request.session.items
    )
    shared = request.session.stash[SHARED] = SharedSandboxes(folder, are_recorded=are_recorded)
    yield shared
    shared.stop()
    shutil.rmtree(folder, ignore_errors=True)


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
    ],
)
def secured(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    """A listener for every way to connect, users, and an authorizer."""
    made = Secured(request.param, tmp_path_factory.mktemp("secured"), tmp_path_factory.mktemp("state"))
    try:
        made.sandbox.up()
        yield made
    finally:
        made.sandbox.down(deletes_data=True)


@pytest.fixture(autouse=True)
def no_unanswered_requests() -> None:
    """Keep a process that an earlier test killed from withholding the requests of this one."""
    for record in (default_state_folder() / "unanswered").glob("*/*.json"):
        record.write_bytes(b"")


@pytest.fixture
def cluster(request: pytest.FixtureRequest, sandboxes: SharedSandboxes) -> Sandbox:
    """Each kind in turn."""
    return sandboxes.of(request.param)


@pytest.fixture
def from_the_start(cluster: Sandbox, sandboxes: SharedSandboxes) -> Recorder:
    """Has recorded the cluster since it came up, whatever other tests did to it; one test may end it."""
    return sandboxes.recorder_of(cluster)


@pytest.fixture
def healed(cluster: Sandbox) -> Iterator[Sandbox]:
    """A cluster that the test may harm: whole and in sync before, and again afterwards."""
    heal(cluster)
    yield cluster
    heal(cluster)


@pytest.fixture
def emptied(healed: Sandbox) -> Sandbox:
    """A healed cluster without the topics of earlier tests, whose replicas would change the impact of a fault."""
    client = Librdkafka(healed.bootstrap_servers)
    for topic in client.look().topics:
        if not topic.startswith("__"):
            client.delete(topic)
    return healed


def heal(cluster: Sandbox) -> None:
    """Bring back every node, then wait until every replica is in sync and transactions can begin."""
    _wait_until_in_sync(cluster)
    if cluster.zookeeper and not _gives_producer_ids(cluster):
        restart_brokers(cluster)


def restart_brokers(cluster: Sandbox) -> None:
    """All at once."""
    for node in cluster.status().nodes:
        if node.name.startswith("broker"):
            cluster.inject_fault(FaultAction.KILL, node.name)
    _wait_until_in_sync(cluster)


def _gives_producer_ids(cluster: Sandbox) -> bool:
    """Kafka 3.9 on ZooKeeper: a broker whose controller dies while it is asked for new ids may never ask again."""
    servers = {"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0}
    if TRANSACTIONS not in AdminClient(servers).list_topics(timeout=ASK_TIMEOUT_S).topics:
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
            pytest.fail(f"not in sync after {HEAL_TIMEOUT_S:.0f} s: {short or 'no answer'}")
        time.sleep(ASK_PAUSE_S)


def out_of_sync(client: AdminClient) -> list[str] | None:
    """Partitions with a replica that is not in sync, or without a leader; None: no answer."""
    try:
        topics = client.list_topics(timeout=ASK_TIMEOUT_S).topics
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
    """Makes topics that are gone afterwards."""
    client, made = Librdkafka(cluster.bootstrap_servers), []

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
