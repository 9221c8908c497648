"""Problems that need a customised broker: two disks, another version, its own network, an expiring certificate."""

import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.polling import mode_and_log_dirs
from ktui.adapters.problems.model import SuggestedAction
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.layout import new_id
from ktui.adapters.sandbox.security.authority import CertificateAuthority, CertificateSpec
from ktui.adapters.sandbox.spec import HOST, FaultAction, SandboxMode, SandboxSpec
from ktui.tui.views.problems.details import offers_unclean_election
from tests.integration.custom_broker import cut_off, run_custom_broker
from tests.integration.secured import Secured
from tests.integration.watching import Watcher, row, watching, watching_brokers
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.network import remote_network
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

SHORT_PERIOD_S: Final = 2.0
SPREAD: Final = 4
"""Enough partitions for a broker to use each of its disks."""
VERSIONS: Final = {SandboxMode.KRAFT: ("4.0", "4.4"), SandboxMode.ZOOKEEPER: ("3.6", "3.9")}
"""The version of the cluster, and that of the upgraded broker."""


@pytest.fixture(autouse=True)
def _short_periods(monkeypatch: pytest.MonkeyPatch) -> None:
    """Poll log directories and versions every two seconds."""
    monkeypatch.setattr(mode_and_log_dirs, "LOG_DIRS_PERIOD_S", SHORT_PERIOD_S)
    monkeypatch.setattr(mode_and_log_dirs, "MODE_PERIOD_S", SHORT_PERIOD_S)


@pytest.fixture
def watcher(emptied: Sandbox, tmp_path: Path, report: Report) -> Iterator[Watcher]:
    """Watch a healthy cluster."""
    yield from watching_brokers(emptied, tmp_path, report)


def format_like(one: Path, other: Path) -> None:
    """Format a second log directory for the same broker, with its own directory ID."""
    text = (one / "meta.properties").read_text(encoding="ascii")
    changed = re.sub("(?<=directory.id=).*", new_id(), text)
    (other / "meta.properties").write_text(changed, encoding="ascii")


@pytest.fixture
def without_topics(watcher: Watcher) -> Iterator[None]:
    """Delete the test's topics afterwards, even if it fails."""
    yield
    watcher.real.cluster.up()
    for name in ("there", "also-there"):
        watcher.real.client.delete(name)


@pytest.mark.usefixtures("without_topics")
def test_failed_log_directory_is_reported_as_the_cause_of_offline_and_under_replicated_partitions(
    watcher: Watcher, tmp_path: Path
) -> None:
    """One of the broker's two log directories fails."""
    cluster = watcher.real.cluster
    client = watcher.real.client
    first = cluster.status().data_dir / "data" / "broker-3"
    second = tmp_path / "second"
    pulled_out = tmp_path / "pulled-out"
    second.mkdir()
    if cluster.zookeeper is None:
        format_like(first, second)
    both = {"log.dirs": f"{first},{second}"}
    wrong = f"red log-directory-failed:3:{second}"
    with run_custom_broker(cluster, 3, both):
        watcher.wait("a broker has two disks")
        client.create("there", assignment=SPREAD * [[3]])
        client.create("also-there", assignment=SPREAD * [[1, 3]])
        wait_until(
            lambda: any(second.glob("also-there-*")), SERVER_PATIENCE_S, "the follower uses the second disk"
        )
        second.rename(pulled_out)
        view = watcher.wait_for(
            "one of them is lost",
            lambda view: (
                [*map(row, view.counted_problems)] == [wrong]
                and view.by_key.keys() >= {"partitions-offline:there", "under-replicated:also-there"}
            ),
        )
        (lost,) = view.counted_problems
        assert 1 <= lost.impact.offline < lost.impact.partitions
        for key in ("partitions-offline:there", "under-replicated:also-there"):
            assert view.by_key[key].explained_by == lost.key
        assert [*watcher.status()] == [wrong]
        watcher.wait_for(
            "no election is offered",
            lambda _: not offers_unclean_election(lost, watcher.live.feed.cluster_state.snapshot),
        )
        watcher.check_late_console(wrong)
    shutil.rmtree(second, ignore_errors=True)  # the broker has created a new directory
    pulled_out.rename(second)
    with run_custom_broker(cluster, 3, both):
        watcher.wait("it is back")


@pytest.mark.kraft
@pytest.mark.skipif(remote_network.skip_reason() is not None, reason=str(remote_network.skip_reason()))
def test_broker_that_cannot_reach_the_controllers_is_reported_fenced(
    watcher: Watcher, tmp_path: Path
) -> None:
    """The broker still responds to clients, but its heartbeats reach no controller."""
    with cut_off(watcher.real.cluster, 3, tmp_path) as to_controllers:
        watcher.wait("a broker is somewhere else")
        to_controllers.close()
        watcher.wait("no controller hears of it", "amber broker-fenced:3")
        watcher.wait_for(
            "the cause is named",
            lambda view: (
                [each.next for each in view.counted_problems] == [SuggestedAction.CHECK_QUORUM_ACCESS]
            ),
        )
        assert [*watcher.status()] == ["amber broker-fenced:3"]
        watcher.check_late_console("amber broker-fenced:3")
    watcher.real.cluster.inject_fault(FaultAction.RESTART, "broker-3")
    watcher.wait("it is back")


@pytest.mark.parametrize(
    "mode",
    [pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode],
)
def test_mixed_kafka_versions_are_reported_until_all_brokers_run_the_same_version(
    mode: SandboxMode, tmp_path: Path, report: Report
) -> None:
    older, newer = VERSIONS[mode]
    spec = SandboxSpec(mode, tmp_path / "cluster", 2, 1, kafka_version=older)
    with running_sandbox(spec, has_faults=True) as cluster:
        for watcher in watching_brokers(cluster, tmp_path, report):
            level = {"inter.broker.protocol.version": older} if mode is SandboxMode.ZOOKEEPER else {}
            with run_custom_broker(cluster, 2, level, version=newer):
                # The new version can be known before the restarted broker has answered the next probe.
                view = watcher.wait_for(
                    "versions differ",
                    lambda view: not view.counted_problems and "versions-differ" in view.by_key,
                )
                assert newer in str(view.by_key["versions-differ"].reason)
                assert watcher.listed()["versions-differ"]["severity"] == "note"
            cluster.inject_fault(FaultAction.RESTART, "broker-2")
            watcher.wait_for(
                "they are the same",
                lambda view: not view.counted_problems and "versions-differ" not in view.by_key,
            )


def test_expiring_broker_certificate_is_a_warning_with_20_days_left_and_critical_with_3(
    secured: Secured, tmp_path: Path, report: Report
) -> None:
    cluster = secured.sandbox
    listener = "ENDING"
    authority = CertificateAuthority(secured.file("authority.pem").parent)

    def renew(days: int) -> None:
        authority.issue(CertificateSpec("ending", "server", (f"IP:{HOST}",), first_day=-100, last_day=days))
        cluster.inject_fault(FaultAction.RESTART, "broker-1")

    renew(400)
    of = secured.target(listener, secured.way("tls"))
    where = ("-c", str(secured.way("tls")))
    for watcher in watching(cluster, of, tmp_path, report, *where):
        watcher.at = secured.at(listener)
        for days, severity in ((20, "amber"), (3, "red")):
            renew(days)
            view = watcher.wait_for(
                f"a certificate ends in {days} days",
                lambda view, severity=severity: (
                    [str(one.severity) for one in view.counted_problems] == [severity]
                ),
            )
            (problem,) = view.counted_problems
            assert (problem.kind, problem.next) == ("certificate-ends", SuggestedAction.RENEW)
            assert (problem.impact.left_s or 0) // 86_400 == days - 1
            assert [*watcher.status()] == [f"{severity} {problem.key}"]
        renew(400)
        watcher.wait("it is renewed")
