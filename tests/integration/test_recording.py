"""Recordings of real clusters replay the live state, survive a killed recorder and contain no secrets."""

import random
import signal
import time
from collections import deque
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.common.web_address import parse_web_addresses
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.tracker import NOT_CHECKED
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.recordings.directories.writer import RecordingDirectory, RecordingRetention
from ktui.adapters.recordings.metadata_tape import MetadataLogTape
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.session import record_into
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.adapters.connectors.stub_worker import StubWorker
from tests.integration.recording_helpers import PLANTED, stable_fields, target_of, unpacked
from tests.support.clients.readers import KINDS, MemberBehaviour
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.live import Live, is_fully_loaded
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.recorder import Recorder, end_of, recording

pytestmark = [pytest.mark.integration, pytest.mark.dedicated_controllers]

POLL_S: Final = 0.1
CI_S: Final = 120.0


class LiveWithHistory(Live):
    """Also keeps the latest snapshots, because a killed recorder may be slightly behind."""

    def __init__(self, of: ConnectionConfig) -> None:
        self.publisher: deque[ClusterSnapshot] = deque(maxlen=50)
        super().__init__(of)

    def _take(self, picture: ClusterState) -> None:
        self.publisher.append(picture.snapshot)
        super()._take(picture)


def until(fact: Callable[[], bool], within_s: float = SERVER_PATIENCE_S) -> None:
    limit = time.monotonic() + within_s
    while not fact():
        assert time.monotonic() < limit, "what was waited for did not come"
        time.sleep(POLL_S)


def until_same(
    recorder: Recorder, live: Live, fact: Callable[[ClusterSnapshot], bool] = is_fully_loaded
) -> None:
    """Wait until the recorded state equals the live state."""
    try:
        until(lambda: recorder.has(lambda s: fact(s) and stable_fields(s) == stable_fields(live.snapshot)))
    except AssertionError:
        recorded = stable_fields(end_of(recorder.path).snapshot)
        lived = stable_fields(live.snapshot)
        differing = {key: (recorded[key], lived[key]) for key in lived if recorded[key] != lived[key]}
        pytest.fail(f"{recorder.stderr_path.read_text()}; recorded and live differ: {differing}")


def plant(sandbox: Sandbox, folder: Path) -> Path:
    """Plant every kind of secret in the cluster and a client file, and return that file."""
    admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
    wanted = NewTopic("planted-topic", 3, 3, config={"retention.ms": "123456789"})
    for done in admin.create_topics([wanted]).values():
        done.result(SERVER_PATIENCE_S)
    if sandbox.zookeeper is None:
        set_secrets(sandbox)
    producer = Producer({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
    for number in range(200):
        producer.produce("planted-topic", f"{PLANTED}-value-{number}", key=f"{PLANTED}-key")
    producer.flush(SERVER_PATIENCE_S)
    client = folder / "client.properties"
    client.write_text(
        "security.protocol=PLAINTEXT\nsasl.mechanism=PLAIN\nssl.key.password="
        f"{PLANTED}-key-password\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "
        f'required username="u" password="{PLANTED}-client";\n'
    )
    return client


def set_secrets(sandbox: Sandbox, mark: str = "") -> None:
    """Set a SCRAM password and a sensitive broker config, which the metadata log stores in plain text."""
    admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
    password = f"{PLANTED}-scram{mark}".encode()
    scram = UserScramCredentialUpsertion(
        "planted-user", ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), password
    )
    for user in admin.alter_user_scram_credentials([scram]).values():
        user.result(SERVER_PATIENCE_S)
    value = f"{PLANTED}-setting{mark}"
    entry = ConfigEntry("plugin.password", value, incremental_operation=AlterConfigOpType.SET)
    broker = ConfigResource(ResourceType.BROKER, "1", incremental_configs=[entry])
    for altered in admin.incremental_alter_configs([broker]).values():
        altered.result(SERVER_PATIENCE_S)


@pytest.mark.extended
def test_recording_stays_intact_if_the_recorder_is_killed(healed: Sandbox, tmp_path: Path) -> None:
    client = plant(healed, tmp_path)
    path = tmp_path / "real.ktui"
    more = ["-c", str(client)] + ([] if healed.zookeeper else ["--live-log"])

    def is_missing(snapshot: ClusterSnapshot) -> bool:
        return any(broker.id == 2 and broker.state is BrokerState.MISSING for broker in snapshot.brokers)

    with LiveWithHistory(target_of(healed, live_log=not healed.zookeeper)) as live:
        live.wait(is_fully_loaded, SERVER_PATIENCE_S)
        with recording(healed, path, *more) as recorder:
            until(lambda: recorder.has(is_fully_loaded))
            if healed.zookeeper is None:
                set_secrets(healed, "-again")
            healed.inject_fault(FaultAction.KILL, "broker-2")
            live.wait(lambda s: is_missing(s) and s.topics.health.under_replicated > 0, SERVER_PATIENCE_S)
            until_same(recorder, live, is_missing)
            ended_at = Recording(path).ends_at
            recorder.end(signal.SIGKILL)
        played = end_of(path)
        assert stable_fields(played.snapshot) in map(stable_fields, list(live.publisher))
    assert played.tape.ends_at >= ended_at
    assert not played.tape.is_damaged
    assert played.rates().per_s(CLUSTER) is not None or played.rates().at > 0
    assert any(story.broker == 2 for story in played.timeline())
    played.seek(played.tape.begins_at)
    assert not is_missing(played.snapshot)
    content = unpacked(path)
    assert b"planted-topic" in content
    assert healed.zookeeper or b"plugin.password" in content
    assert PLANTED.encode() not in content
    check_appending(healed, path)


def check_appending(sandbox: Sandbox, path: Path) -> None:
    """Check that a second recorder appends to the file and ends cleanly on SIGTERM."""
    before = Recording(path).begins_at
    with recording(sandbox, path) as again:
        until(lambda: "appending to" in again.stderr_path.read_text())
        until(lambda: Recording(path).index.chapters[-1].at > before)
        assert again.end(signal.SIGTERM) == 143
        assert "recorded for 0:0" in again.stderr_path.read_text()
    tape = Recording(path)
    assert [chapter.follows_gap for chapter in tape.index.chapters].count(True) == 2
    assert (tape.begins_at, tape.damage) == (before, None)
    assert end_of(path).snapshot.cluster_id is not None


@pytest.mark.kraft
def test_recording_made_by_the_console_includes_group_lag_and_connector_failures(
    cluster: Sandbox, tmp_path: Path
) -> None:
    """The worker is a stub whose trace repeats a password; the long run has a real one."""
    with UnhealthyGroups(cluster.bootstrap_servers) as groups, StubWorker() as worker:
        name = groups.topic(2)
        groups.fill(name, {0: 20, 1: 20})
        groups.join(KINDS[0], name, MemberBehaviour(stuck_at=(1, 7)))
        worker.put("leaky", "FAILED", **{"db.password": f"{PLANTED}-1", "harmless": f"{PLANTED}-2"})
        worker.connectors["leaky"]["status"]["tasks"][0]["trace"] = f"Exception: {PLANTED}-1 was refused"
        address = worker.url.replace("://", f"://me:{PLANTED}-3@")
        of = replace(target_of(cluster), connect=parse_web_addresses((address,), "a worker"))

        def is_recorded() -> bool:
            shown = end_of(tmp_path).shown
            detail = shown.groups().details.get(name)
            wrong = shown.problems() or NOT_CHECKED
            # The member may meet its record before or after it has read the other partition.
            lags = {part.index: part.lag for part in (detail and detail.partitions) or ()}
            is_read = lags.get(1) == 13 and bool(detail.description and detail.description.members)
            return is_read and "task-failed:leaky" in wrong.by_key

        with Live(of) as live:
            live.feed.set_group_interest(GroupInterest(has_list=True, groups=frozenset({name})))
            folder = RecordingDirectory(tmp_path, RecordingRetention())
            recorded = live.feed.submit(lambda running: record_into(running, folder, "shared"))
            until(lambda: recorded.done() or (folder.state_bytes > 0 and is_recorded()))
            assert not recorded.done(), recorded.exception()
    [file] = tmp_path.iterdir()
    content = unpacked(file)
    assert b"*** was refused" in content
    assert PLANTED.encode() not in content


@pytest.mark.kraft
def test_replaying_metadata_log_files_from_disk_reproduces_the_current_cluster_state(
    cluster: Sandbox,
) -> None:
    """The logs of a controller and a broker are read while they are still being written."""
    with Live(target_of(cluster)) as live:
        live.wait(is_fully_loaded, SERVER_PATIENCE_S)
        for node in ("controller-101", "broker-1"):
            folder = cluster.status().data_dir / "data" / node

            def is_the_same(folder: Path = folder) -> bool:
                player = Player(MetadataLogTape(folder))
                player.seek(player.tape.ends_at)
                reported = stable_fields(player.snapshot)
                now = stable_fields(live.snapshot)
                tables = {name: topic[::2] for name, topic in reported["topics"].items()}
                lived = {name: topic[::2] for name, topic in now["topics"].items()}
                return reported["cluster"] == now["cluster"] and (reported["brokers"], tables) == (
                    now["brokers"],
                    lived,
                )

            until(is_the_same)


@pytest.mark.extended
def test_recording_matches_the_live_state_after_two_minutes_of_faults(
    healed: Sandbox, cluster_recorder: Recorder
) -> None:
    """Faults from other tests count. More are injected only if the recording is still too short."""
    with LiveWithHistory(target_of(healed)) as live:
        live.wait(is_fully_loaded, SERVER_PATIENCE_S)
        until(lambda: cluster_recorder.has(is_fully_loaded))
        inject_faults_for(CI_S - seconds_of(cluster_recorder.path), healed, live, cluster_recorder)
        until(lambda: seconds_of(cluster_recorder.path) >= CI_S)
        until_same(cluster_recorder, live)
        check_final_state(cluster_recorder, live)


def inject_faults_for(seconds: float, sandbox: Sandbox, live: Live, recorder: Recorder) -> None:
    """Inject faults for about this long, comparing the recorded and live state after each."""
    rng = random.Random(5)
    ends_at = time.monotonic() + seconds
    nodes = [node.name for node in sandbox.status().nodes if node.name.startswith(("broker", "controller"))]
    admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
    number = 0
    while time.monotonic() < ends_at:
        number += 1
        node = rng.choice(nodes)
        for fault in rng.choice(
            ((FaultAction.KILL, FaultAction.RESTART), (FaultAction.HANG, FaultAction.RESUME))
        ):
            sandbox.inject_fault(fault, node)
            time.sleep(rng.uniform(1, 12))
        for done in admin.create_topics([NewTopic(f"long-{number}", 3, 3)]).values():
            done.exception(SERVER_PATIENCE_S)
        live.wait(
            lambda s: is_fully_loaded(s) and not s.topics.health.under_replicated, 2 * SERVER_PATIENCE_S
        )
        until_same(recorder, live)


def check_final_state(recorder: Recorder, live: LiveWithHistory) -> None:
    """Kill the recorder, and check that the recording ends in a state that was live."""
    recorder.end(signal.SIGKILL)
    played = end_of(recorder.path)
    assert stable_fields(played.snapshot) in map(stable_fields, live.publisher)
    assert not played.tape.is_damaged


def seconds_of(path: Path) -> float:
    tape = Recording(path)
    return tape.ends_at - tape.begins_at
