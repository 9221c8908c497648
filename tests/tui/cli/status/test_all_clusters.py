"""`ktui status --all-profiles`, as a script runs it."""

import json
import os
import subprocess
from itertools import islice
from pathlib import Path
from types import SimpleNamespace

import click
import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cli.root import command_line
from ktui.tui.cli.status import all_clusters as status_all
from tests.support.clusters.compatible import mock_cluster
from tests.support.clusters.foreign import MISSING, OPTIONAL, Foreign
from tests.support.network.non_kafka_servers import black_hole, closed_port
from tests.support.patience import PROCESS_PATIENCE_S, SHORT_TIMEOUT_S
from tests.support.programs.terminal import ktui
from tests.tui.cli.status.status_runner import status
from tests.tui.clusters.known_clusters import TYPED_PASSWORD, profile

NOTHING_OPTIONAL = dict.fromkeys(OPTIONAL, MISSING)


def limited_status(
    directory: Path, config: str, limits: tuple[int, int], timeout_s: float = 30
) -> tuple[int, list[dict]]:
    """Check all profiles under a soft and hard limit on open files, and return the exit code and the clusters."""
    (directory / "ktui").mkdir()
    (directory / "ktui" / "config.toml").write_text(config)
    limited = ["sh", "-c", 'ulimit -Sn {} && ulimit -Hn {} && exec "$@"'.format(*limits), "sh"]
    done = subprocess.run(
        [*limited, *ktui("status", "--all-profiles", "--json", "--timeout", str(timeout_s))],
        env={**os.environ, "XDG_CONFIG_HOME": str(directory)},
        capture_output=True,
        text=True,
        timeout=PROCESS_PATIENCE_S,
        check=False,
    )
    return done.returncode, json.loads(done.stdout)["clusters"]


def many_profiles(directory: Path, count: int, limits: tuple[int, int]) -> tuple[int, list[dict]]:
    """Run `limited_status` for `count` profiles of one healthy cluster."""
    with mock_cluster() as address:
        config = "".join(profile(f"c{number}", address) for number in range(count))
        return limited_status(directory, config, limits)


@pytest.mark.slow
def test_all_profiles_status_limits_concurrency_to_stay_within_the_open_file_limit(tmp_path: Path) -> None:
    code, clusters = many_profiles(tmp_path, 20, (64, 64))
    assert (code, len(clusters)) == (0, 20)
    assert {(one["error"], *one["not_known"]) for one in clusters} == {
        (None, "min.insync.replicas", "controller")
    }


@pytest.mark.slow
def test_time_spent_waiting_to_be_checked_does_not_count_toward_a_clusters_timeout(
    tmp_path: Path,
) -> None:
    """With 48 files, the clusters are checked one at a time."""
    with black_hole() as silent, Foreign(NOTHING_OPTIONAL) as server:
        config = profile("first", silent.address) + profile("second", str(server.address))
        _, clusters = limited_status(tmp_path, config, (48, 48), timeout_s=SHORT_TIMEOUT_S)
    assert {one["profile"]: one["error"] is None for one in clusters} == {"first": False, "second": True}


@pytest.mark.slow
def test_all_profiles_status_suggests_ulimit_if_file_descriptors_run_out(tmp_path: Path) -> None:
    code, (cluster,) = many_profiles(tmp_path, 1, (9, 9))
    assert code == 2
    assert "too many open files" in cluster["error"]
    assert "ulimit -n" in cluster["error"]


@pytest.mark.slow
def test_all_profiles_status_reports_authentication_required_instead_of_prompting(tmp_path: Path) -> None:
    with Foreign(NOTHING_OPTIONAL) as server, black_hole() as untouched:
        config = (
            profile("a", server.address, 'environment = "production"')
            + profile("dead", closed_port())
            + profile("typed", untouched.address, TYPED_PASSWORD)
            + profile("out", untouched.address, "all_clusters = false")
        )
        of_one = {"KTUI_PROFILE": "typed", "KTUI_BOOTSTRAP_SERVER": untouched.address}
        done = status(tmp_path, config, "status", "--all-profiles", "--json", **of_one)
        assert untouched.connected_at == []
    by_profile = {one["profile"]: one for one in json.loads(done.stdout)["clusters"]}
    assert (done.returncode, list(by_profile)) == (2, ["dead", "typed", "a"])
    assert (by_profile["a"]["environment"], by_profile["a"]["brokers"]) == (
        "production",
        {"up": 3, "known": 3},
    )
    assert (by_profile["a"]["error"], by_profile["a"]["worst"], by_profile["a"]["counts"]["partitions"]) == (
        None,
        None,
        2,
    )
    assert "refused" in by_profile["dead"]["error"]
    assert (by_profile["typed"]["error"], by_profile["typed"]["brokers"], by_profile["typed"]["age_s"]) == (
        "authentication required",
        None,
        None,
    )


@pytest.mark.slow
def test_unhealthy_cluster_is_listed_first_and_sets_the_exit_code(tmp_path: Path) -> None:
    with (
        Foreign(NOTHING_OPTIONAL) as healthy,
        Foreign({ApiKey.DESCRIBE_QUORUM: MISSING}, free_percent=1) as full,
    ):
        done = status(
            tmp_path,
            profile("a", healthy.address) + profile("b", full.address),
            "status",
            "--all-profiles",
            "--strict",
        )
    _, first, second, _ = done.stdout.splitlines()
    assert (done.returncode, first.split()[:3], second.split()[:3]) == (
        1,
        ["b", "-", "critical"],
        ["a", "-", "partly"],
    )
    assert "none found (unknown: " in second
    assert "nearly full" in first


@pytest.mark.slow
def test_cluster_with_unreachable_advertised_addresses_is_listed_as_unknown(tmp_path: Path) -> None:
    address = closed_port()
    ports = dict.fromkeys((1, 2, 3), int(address.rpartition(":")[2]))
    with Foreign(NOTHING_OPTIONAL, elsewhere=ports) as server:
        done = status(tmp_path, profile("a", server.address), "status", "--all-profiles")
    row = done.stdout.splitlines()[1]
    assert (done.returncode, row.split()[:3]) == (2, ["a", "-", "unknown"])
    assert f"broker 1 advertises {address}" in row


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("--via", "ssh:localhost", "status"), "--via applies to a single cluster"),
        (("status",), "no profiles are defined"),
    ],
)
def test_all_profiles_option_is_rejected_if_combined_with_via_or_if_no_profile_exists(
    words: tuple[str, ...], message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setattr("ktui.tui.cli.status.all_clusters.start_log", lambda *_: None)
    with pytest.raises((click.UsageError, ConfigError), match=message):
        command_line().main([*words, "--all-profiles"], standalone_mode=False)


@pytest.mark.slow
def test_all_profiles_status_watch_keeps_reporting_one_cluster_while_another_hangs(tmp_path: Path) -> None:
    with Foreign(NOTHING_OPTIONAL) as server, black_hole() as hung:
        (tmp_path / "ktui").mkdir()
        (tmp_path / "ktui" / "config.toml").write_text(
            profile("a", server.address) + profile("b", hung.address)
        )
        words = ktui("status", "--all-profiles", "--json", "--watch", "0.2", "--groups", "--timeout", "600")
        env = {**os.environ, "XDG_CONFIG_HOME": str(tmp_path)}
        with subprocess.Popen(words, env=env, stdout=subprocess.PIPE, text=True) as process:
            try:
                rounds = (
                    json.loads(line)["clusters"]
                    for line in islice(process.stdout, int(PROCESS_PATIENCE_S / 0.2))
                )
                first_loaded = next(one for one in rounds if one[-1]["brokers"])
            finally:
                process.kill()
    assert [(one["profile"], one["error"]) for one in first_loaded] == [("b", "no response yet"), ("a", None)]


def test_row_names_a_failed_broker_while_the_state_and_the_json_follow_the_worst_problem() -> None:
    missing = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=4), Severity.AMBER)
    stuck = Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="invoices"), Severity.RED)
    problems = ProblemsSnapshot((missing, stuck))
    cluster = status_all.ProfileStatus(SimpleNamespace(name="prod", environment=None))
    cluster.record_result(SimpleNamespace(snapshot=ClusterSnapshot(), wrong=problems))
    row = status_all._status_row(cluster)
    assert row[2] == "critical"
    assert row[-1].startswith("broker 4 is down")
    assert row[-1].endswith("; 1 more problem (1 critical)")
    assert status_all._profile_document(cluster)["worst"]["kind"] == "group-stuck"
