"""The `:mirror` screen, and how it connects to the other cluster."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError
from ktui.adapters.mirror.check import MirrorCheck
from ktui.adapters.mirror.incoming import FlowHeartbeat, IncomingFlows
from ktui.adapters.mirror.model import MirrorReport
from ktui.adapters.records.decoding.mirror_records import FailedTask
from ktui.adapters.topics.diff.side import Side
from ktui.tui.cli.mirror import status
from ktui.tui.cli.two_clusters import NamedCluster
from ktui.tui.profiles.config import config_path, read_config
from ktui.tui.profiles.connection import profile_connection_config
from ktui.tui.views.mirror import monitor
from ktui.tui.views.mirror.view import PERIOD_S
from tests.adapters.recordings.derived.recorded_cluster import RecordedCluster
from tests.support.network.non_kafka_servers import closed_port
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.mirror_report import MIRROR_REPORT
from tests.tui.views.replay_console import replay

CLUSTER = SimpleNamespace(
    pool=None, target=ConnectionConfig(name="standby"), publisher=SimpleNamespace(snapshot=small)
)


@dataclass
class Peer:
    """The profile `prod`, with the attempts to connect to it and the directions that were checked."""

    error: AdapterError | None = None
    own_error: AdapterError | None = None
    """The failure of the console's own cluster."""
    cluster_id: str | None = "other"
    attempts: int = 0
    checked: list[tuple[str | None, str]] = field(default_factory=list)

    async def open(self, _: object, name: str, __: object) -> Side:
        self.attempts += 1
        if self.error is not None:
            raise self.error
        return Side(name, CLUSTER.pool, replace(small(), cluster_id=self.cluster_id), 1.0)

    async def metadata(self) -> None:
        if self.own_error is not None:
            raise self.own_error

    async def run(self, source: Side | None, target: Side) -> MirrorReport:
        self.checked.append((source and source.name, target.name))
        return MIRROR_REPORT if target.name == "standby" else MirrorReport((), ())


@pytest.fixture
def peer(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Peer:
    (config := tmp_path / "ktui" / "config.toml").parent.mkdir()
    config.write_text(f'[profiles.prod]\nbootstrap_servers = "{closed_port()}"\n')
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    peer = Peer()
    monkeypatch.setattr(monitor, "open_side", peer.open)
    monkeypatch.setattr(MirrorCheck, "run", peer.run)
    monkeypatch.setattr(KafkaClient, "metadata", peer.metadata)
    return peer


@asynccontextmanager
async def opened(
    command: str, awaited: str, *, can_switch: bool = True, **more: Any
) -> AsyncIterator[Console]:
    async with console(small(), cluster=CLUSTER, can_switch=can_switch, **more) as ui:
        await ui.command(command)
        await ui.pass_time(1)
        await ui.until(lambda: awaited in ui.text)
        yield ui


@pytest.mark.slow
async def test_mirror_screen_checks_both_directions_and_lists_problems_first(peer: Peer) -> None:
    async with opened("mirror prod", "Copied from a to a.events", size=(160, 30)) as ui:
        assert peer.checked[:2] == [("prod", "standby"), ("standby", "prod")]
        assert "a → b: running, last heartbeat 1s ago, 1 topic lost records, 1 of 2 groups ready" in ui.text
        assert ui.line_with("audit").split()[-5:] == ["0", "999", "ahead", "on", "target"]
        assert "min.insync.replicas 1 (source: 2)" in ui.text
        assert ui.text.index("audit") < ui.text.index("billing")


@pytest.mark.slow
async def test_mirror_screen_shows_only_the_target_cluster_while_the_source_is_down(peer: Peer) -> None:
    peer.error = NoResponseError("no response")
    async with opened("mirror prod", "Could not check the cluster prod: no response") as ui:
        assert set(peer.checked) == {(None, "standby")}
        assert "billing" in ui.text


@pytest.mark.slow
async def test_mirror_screen_checks_the_remote_cluster_even_if_the_local_cluster_is_down(
    peer: Peer,
) -> None:
    peer.own_error = NoResponseError("no response")
    async with opened("mirror prod", "Could not check the cluster standby: no response"):
        assert set(peer.checked) == {(None, "prod")}


@pytest.mark.slow
async def test_mirror_screen_checks_only_one_direction_if_both_profiles_are_the_same_cluster(
    peer: Peer,
) -> None:
    peer.cluster_id = small().cluster_id
    async with opened("mirror prod", "billing"):
        assert set(peer.checked) == {("prod", "standby")}


@pytest.mark.slow
@pytest.mark.usefixtures("peer")
async def test_each_row_shows_its_direction_if_mirroring_is_bidirectional(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run(_: MirrorCheck, source: Side, target: Side) -> MirrorReport:
        flow = replace(MIRROR_REPORT.flows[0], source=source.name[0], target=target.name[0])
        return MirrorReport((flow,), ())

    monkeypatch.setattr(MirrorCheck, "run", run)
    async with opened("mirror prod", "billing", size=(80, 24)) as ui:
        rows = [line.split()[1:4] for line in ui.text.splitlines() if "billing" in line]
        assert rows == [["p", "→", "s"], ["s", "→", "p"]]


@pytest.mark.slow
async def test_mirror_screen_does_not_retry_authentication_until_the_user_refreshes(peer: Peer) -> None:
    peer.error = ConfigError("no password")
    async with opened("mirror prod", "no password") as ui:
        await ui.pass_time(3 * PERIOD_S)
        await ui.until(lambda: len(peer.checked) > 1)
        assert peer.attempts == 1
        await ui.press("r")
        await ui.pass_time(1)
        await ui.until(lambda: peer.attempts == 2)


@pytest.mark.slow
async def test_mirror_screen_refuses_to_connect_to_another_cluster_if_switching_is_disabled(
    peer: Peer,
) -> None:
    async with opened("mirror prod", "cannot connect to other clusters", can_switch=False):
        assert peer.attempts == 0


@pytest.mark.slow
@pytest.mark.usefixtures("peer")
async def test_mirror_screen_reports_an_unknown_profile() -> None:
    async with opened("mirror prd", "there is no profile prd") as ui:
        assert "billing" not in ui.text


@pytest.mark.slow
async def test_replay_lists_a_mirroring_problem_but_refuses_to_open_the_mirror_screen(tmp_path: Path) -> None:
    cluster = RecordedCluster(tmp_path / "r")
    stopped_at = cluster.now - 600
    flow = FlowHeartbeat("eu").followed_by(stopped_at, cluster.now - 10).followed_by(stopped_at, cluster.now)
    cluster.judge.flows = IncomingFlows((flow,))
    for _ in range(3):
        cluster.second()
    cluster.close()
    async with replay(tmp_path / "r", first_screen="problems") as ui:
        await ui.until(lambda: "mirroring from eu" in ui.text)
        await ui.press("enter")
        await ui.until(lambda: "Not available in a replay." in ui.text)


@pytest.mark.parametrize("is_source_down", [False, True])
@pytest.mark.parametrize(("masks", "message"), [("", "card 4111"), ("masks = { orders = true }", "***")])
async def test_masks_of_the_source_hide_a_failed_task_message_on_the_screen_and_in_the_command(
    peer: Peer, masks: str, message: str, is_source_down: bool, monkeypatch, capsys
) -> None:
    async def run(*_: object) -> MirrorReport:
        failure = FailedTask("c", 0, "org.example.DataException: card 4111")
        return MirrorReport((replace(MIRROR_REPORT.flows[0], failures=(failure,)),), ())

    async def open_target(*_: object, **__: object) -> Side:
        return Side("standby", CLUSTER.pool, small(), 1.0)

    config_path().write_text(config_path().read_text() + masks)
    peer.error = NoResponseError("no response") if is_source_down else None
    monkeypatch.setattr(MirrorCheck, "run", run)
    monkeypatch.setattr(status, "open_side", peer.open)
    monkeypatch.setattr(status, "open_named", open_target)
    report = (await monitor.MirrorMonitor("prod", may_connect=True).check(CLUSTER)).report
    assert report.flows[0].failures[0].error == f"org.example.DataException: {message}"
    source = NamedCluster("prod", profile_connection_config(read_config().profile("prod")))
    await status.show_status(source, NamedCluster("standby", CLUSTER.target), as_json=False)
    assert f"failed: DataException: {message}." in capsys.readouterr().out
