"""How `ktui watch` interprets its options and config.toml."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.adapters.watch.alerts.model import Alert
from ktui.tui.cli.root import command_line
from ktui.tui.cli.watch import command, runner
from ktui.tui.cli.watch.output import alert_annotations, alert_line
from ktui.tui.cli.watch.selection import WatchTarget
from ktui.tui.profiles.config import config_path, read_config
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.watch_process import WatchProcess, Webhook, free_port
from tests.tui.cli.example_parser import parse

CONFIG = """
[profiles.a]
bootstrap_servers = ["127.0.0.1:1"]
alerts = [{ file = "hook" }, "http://127.0.0.1:2/api/v2/alerts"]
problems.ignore = ["watcher-blind:groups"]
[profiles.b]
bootstrap_servers = ["127.0.0.1:3"]
[profiles.aside]
bootstrap_servers = ["127.0.0.1:4"]
all_clusters = false
"""
Choose = Callable[..., Sequence[WatchTarget]]


@pytest.fixture
def chosen(monkeypatch: pytest.MonkeyPatch) -> Choose:
    """Return a function that maps arguments to the clusters to watch, without connecting."""
    config_path().parent.mkdir(parents=True)
    config_path().write_text(CONFIG)
    found: list[WatchTarget] = []
    monkeypatch.setattr(sys, "stdin", sys.stdin)
    monkeypatch.setattr("ktui.tui.cli.watch.command.start_log", lambda *_: None)
    monkeypatch.setattr("ktui.tui.cli.root.collect_with_short_pauses", lambda: None)
    monkeypatch.setattr(command, "run_command", lambda work: work())
    monkeypatch.setattr(runner, "watch", lambda clusters, _: found.extend(clusters))

    def run(*words: str) -> Sequence[WatchTarget]:
        command_line().main(words, standalone_mode=False)
        return found

    return run


@pytest.mark.parametrize(
    ("words", "watched"),
    [
        ("watch", {"a": 1, "b": 3}),
        ("watch -p aside -p b -p b", {"aside": 4, "b": 3}),
        ("-p a watch -p b", {"a": 1, "b": 3}),
        ("watch -b 127.0.0.1:5", {"127.0.0.1:5": 5}),
        ("-b 127.0.0.1:5 watch -p a", {"a": 5}),
    ],
)
def test_watch_monitors_the_configured_clusters_unless_others_are_given_as_options(
    chosen: Choose, words: str, watched: dict[str, int]
) -> None:
    assert {
        one.name: one.open_target().bootstrap_servers[0].port for one in chosen(*words.split())
    } == watched


def test_commands_in_alerts_keep_zookeeper(chosen: Choose) -> None:
    (target,) = chosen("watch", "-b", "127.0.0.1:5", "-z", "127.0.0.1:6/kafka")
    given = parse(["status", *target.options]).params
    assert (given["bootstrap_server"], given["zookeeper"]) == ("127.0.0.1:5", "127.0.0.1:6/kafka")


def test_watch_ignores_environment_overrides_for_named_profiles(
    chosen: Choose, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KTUI_BOOTSTRAP_SERVER", "127.0.0.1:9")
    monkeypatch.setenv("KTUI_PROFILE", "aside")
    assert [one.open_target().bootstrap_servers[0].port for one in chosen("watch", "-pa", "-pb")] == [1, 3]


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["-pa", "-pb", "-c", "file"], "--command-config applies to a single cluster"),
        (["--kafka-connect", "http://127.0.0.1:1"], "--kafka-connect applies to a single cluster"),
        (["-p", "c"], "profile not found"),
        (["-p", ""], "profile not found"),
        (["--listen", "9308"], "has no port"),
        (["--alert", "alertmanager:9093"], "expected a URL such as"),
        (["--alert-command", "no-such-program x"], "program no-such-program was not found"),
        (["--alert-command", "'open"], "the command has an unclosed quote"),
    ],
)
def test_invalid_watch_options_are_refused_at_startup(
    chosen: Choose, words: list[str], complaint: str
) -> None:
    with pytest.raises(ConfigError, match=complaint):
        chosen("watch", *words)


def test_alert_receivers_apply_only_to_their_own_profile(chosen: Choose) -> None:
    hook = config_path().with_name("hook")
    hook.touch(0o600)
    hook.write_text("https://127.0.0.1:7/s3cret\n")
    assert [[receiver.name for receiver in one.receivers()] for one in chosen("watch")] == [
        ["webhook 127.0.0.1:7", "Alertmanager 127.0.0.1:2"], [],
    ]  # fmt: skip


@pytest.mark.parametrize(
    "value", ['["https://h/s3cret"]', '"http://s3cret@h/api/v2/alerts"', "[{ prompt = true }]", "[3]"]
)
def test_config_rejects_an_alert_receiver_that_is_invalid_or_contains_an_inline_secret(
    value: str, tmp_path: Path
) -> None:
    (tmp_path / "config.toml").write_text(f'[profiles.a]\nzookeeper = "z:1"\nalerts = {value}')
    with pytest.raises(ConfigError, match=r"line 3: profiles\.a\.alerts: ") as raised:
        read_config(tmp_path / "config.toml")
    assert "s3cret" not in str(raised.value)


@pytest.mark.parametrize(
    ("severity", "word", "label"), [(Severity.RED, "critical", "red"), (Severity.AMBER, "warning", "amber")]
)
def test_printed_alert_names_its_severity_in_everyday_english_and_keeps_its_label(
    severity: Severity, word: str, label: str
) -> None:
    alert = Alert(
        "prod", "broker-missing:3", "broker-missing", severity, 0.0, {"summary": "broker 3 is down"}
    )
    assert alert_line(alert) == f"prod: {word}: broker 3 is down"
    assert alert.labels["severity"] == label


def test_alert_annotations_have_summary_impact_and_next_step() -> None:
    stuck = Problem(
        ProblemKind.GROUP_STUCK,
        ProblemSubject(group="a b"),
        Severity.RED,
        impact=ProblemImpact(records=7),
        next=SuggestedAction.WHY,
    )
    assert alert_annotations("prod eu", stuck) == {
        "summary": "group a b is stuck",
        "description": "lag 7",
        "next": "ktui -p 'prod eu' group why 'a b'",
    }


async def test_a_test_alert_goes_once_to_each_receiver(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "*")
    clusters = [WatchTarget(name, pytest.fail) for name in "ab"]
    with Webhook() as hook:
        receivers = runner.create_receivers([hook.url, hook.url, f"http://{closed_port()}"], ["false"])
        codes = [
            await runner.send_test_alerts(clusters, some, as_json=True)
            for some in (receivers[:2], receivers[2:])
        ]
        assert (codes, hook.alerts) == ([0, 2], [("firing", "test")])
    reported = json.loads(capsys.readouterr().out.splitlines()[1])["receivers"]
    assert [one["error"] for one in reported] == ["connection refused", "it exited with status 1"]


@pytest.mark.slow
def test_watch_keeps_running_when_a_cluster_is_unreachable_or_needs_a_password_prompt(tmp_path: Path) -> None:
    at = f'bootstrap_servers = ["{closed_port()}"]'
    login = '{ "security.protocol" = "SASL_SSL", "sasl.username" = "u", "sasl.password" = { prompt = true } }'
    with WatchProcess(
        tmp_path, config=f"[profiles.dead]\n{at}\n[profiles.asks]\n{at}\nclient = {login}"
    ) as watch:
        unreachable = 'key="cluster-unreachable",kind="cluster-unreachable",severity="red"'
        watch.wait_for(
            {
                f'ktui_problem{{cluster_name="dead",{unreachable}}}': 1,
                'ktui_not_known{cluster_name="asks",what="everything"}': 1,
                'ktui_up{cluster_name="asks"}': 0,
                'kafka_brokers{cluster_name="dead"}': None,
            }
        )
        os.kill(watch.pid, signal.SIGUSR1)
        assert watch.end(signal.SIGTERM) == 128 + signal.SIGTERM
    assert "must be entered at a prompt" in watch.printed
    assert "Traceback" not in watch.printed


@pytest.mark.slow
def test_watch_keeps_monitoring_and_retries_when_an_alert_receiver_file_is_unreadable(tmp_path: Path) -> None:
    at = f'bootstrap_servers = ["{closed_port()}"]'
    config = f'[profiles.prod]\n{at}\n[profiles.staging]\n{at}\nalerts = [{{ file = "staging.url" }}]'
    unreadable = 'ktui_receivers_unreadable{cluster_name="%s"}'
    only_on_signal = "from ktui.adapters.watch import dispatch; dispatch.RELOAD_INTERVAL_S += 3600"
    with WatchProcess(tmp_path, config=config, setup=only_on_signal) as watch:
        watch.wait_for({unreadable % "prod": 0, unreadable % "staging": 1})
        address = watch.config.with_name("staging.url")
        address.touch(0o600)
        address.write_text(f"http://{closed_port()}/s3cret")
        os.kill(watch.pid, signal.SIGUSR1)
        watch.wait_for({unreadable % "staging": 0})
    assert "staging: cannot send alerts to profiles.staging.alerts[0]: " in watch.printed
    assert "s3cret" not in watch.printed


@pytest.mark.slow
def test_watch_exits_2_if_the_alert_receiver_file_of_its_only_profile_is_unreadable() -> None:
    profile = f'[profiles.a]\nbootstrap_servers = ["{closed_port()}"]\nalerts = [{{ file = "absent.url" }}]'
    config_path().parent.mkdir(parents=True)
    config_path().write_text(profile)
    words = ("-m", "ktui", "watch", "--listen", f"127.0.0.1:{free_port()}")
    done = subprocess.run(
        [sys.executable, *words], capture_output=True, text=True, timeout=PROCESS_PATIENCE_S, check=False
    )
    assert done.returncode == 2
    assert "absent.url cannot be read" in done.stderr
