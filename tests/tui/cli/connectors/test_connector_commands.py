"""The text and JSON output of `ktui connector`."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.groups.model import GroupDetail, GroupPartition
from ktui.tui.cli.connectors.reading import lag_texts
from tests.adapters.connectors.stub_worker import StubWorker
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import SHORT_TIMEOUT_S
from tests.support.programs.commands import run_command


@pytest.fixture
def stub() -> Iterator[StubWorker]:
    with StubWorker() as worker:
        worker.put("good", "RUNNING")
        worker.put("bad", "RUNNING", "FAILED", password="hunter2")
        yield worker


def ktui(*words: str, home: Path | None = None) -> subprocess.CompletedProcess[str]:
    environment = os.environ | ({} if home is None else {"XDG_CONFIG_HOME": str(home)})
    return run_command([sys.executable, "-m", "ktui", *words], env=environment)


@pytest.mark.slow
def test_connector_list_shows_running_and_failed_task_counts_in_text_and_json(stub: StubWorker) -> None:
    done = ktui("connector", "list", "--kafka-connect", stub.url)
    assert done.returncode == 0, done.stderr
    _, first, second = done.stdout.splitlines()
    assert first.split()[:6] == ["bad", "sink", "1", "of", "2", "running"]
    assert first.endswith("1 task failed")
    assert second.endswith("running")
    document = json.loads(ktui("--kafka-connect", stub.url, "connector", "list", "--json").stdout)
    assert document["connectors"][0] == {
        "name": "bad",
        "connect": stub.url,
        "type": "sink",
        "state": "RUNNING",
        "tasks": {"running": 1, "failed": 1, "total": 2},
        "lag": None,
        "behind_s": None,
        "topics": ["orders"],
        "since": None,
    }


@pytest.mark.extended
def test_connector_restart_with_json_prints_the_connector_even_if_nothing_was_restarted(
    stub: StubWorker, tmp_path: Path
) -> None:
    done = ktui("connector", "restart", "good", "--json", "--kafka-connect", stub.url, home=tmp_path)
    assert (done.returncode, done.stderr) == (
        0,
        "ktui: Nothing was restarted: neither good nor any of its tasks has failed.\n",
    )
    assert [each["name"] for each in json.loads(done.stdout)["connectors"]] == ["good"]


@pytest.mark.extended
def test_connector_create_sends_the_initial_state_given_in_the_json_file(
    stub: StubWorker, tmp_path: Path
) -> None:
    file = tmp_path / "mine.json"
    file.write_text('{"name": "mine", "initial_state": "STOPPED", "config": {"connector.class": "A"}}')
    done = ktui("connector", "create", "mine", str(file), "--kafka-connect", stub.url, home=tmp_path)
    assert done.returncode == 0, done.stderr
    assert stub.sent[-1]["initial_state"] == "STOPPED"


def test_sink_connector_lag_is_shown_as_a_dash_if_no_offsets_are_committed() -> None:
    assert lag_texts(GroupDetail("connect-bad", partitions=())) == lag_texts(None) == ("-", "-")
    read = GroupPartition("orders", 0, 5, 7, None, lag=2, behind_s=60)
    assert lag_texts(GroupDetail("connect-good", partitions=(read,))) == ("2", "1m")


@pytest.mark.slow
def test_connector_describe_shows_why_a_task_failed_without_revealing_secrets(stub: StubWorker) -> None:
    done = ktui("connector", "describe", "bad", "--kafka-connect", stub.url)
    assert done.stdout.splitlines()[1] == "task 1 failed: no bucket orders (LoginException)"
    as_json = ktui("connector", "describe", "bad", "--json", "--kafka-connect", stub.url).stdout
    (described,) = json.loads(as_json)["connectors"]
    assert described["tasks"][1].keys() == {"id", "state", "worker", "cause", "trace", "since"}
    assert described["tasks"][1]["cause"] == "no bucket orders (LoginException)"
    assert described["config"]["password"] == "***"
    assert "hunter2" not in done.stdout + as_json


@pytest.mark.extended
def test_connector_list_reads_the_connect_worker_url_from_the_profile(
    stub: StubWorker, tmp_path: Path
) -> None:
    (tmp_path / "ktui").mkdir()
    config = tmp_path / "ktui" / "config.toml"
    config.write_text(f'[profiles.a]\nbootstrap_servers = "{closed_port()}"\nkafka_connect = "{stub.url}"\n')
    done = ktui("connector", "list", "-p", "a", "--timeout", str(SHORT_TIMEOUT_S), home=tmp_path)
    assert done.returncode == 0
    assert len(done.stdout.splitlines()) == 3
    assert "the lag is unknown" in done.stderr
    config.write_text(f'[profiles.a]\nzookeeper = "{closed_port()}"\nkafka_connect = "me:hunter2@host"\n')
    done = ktui("connector", "list", "-p", "a", home=tmp_path)
    assert (done.returncode, "hunter2" in done.stderr) == (2, False)
    assert "profiles.a.kafka_connect: must be a URL such as http://" in done.stderr


@pytest.mark.extended
def test_connector_list_merges_several_connect_clusters(stub: StubWorker, tmp_path: Path) -> None:
    with StubWorker() as other:
        other.login = "Basic bWU6aHVudGVyMg=="
        other.put("there", "RUNNING")
        both = ktui(
            "connector", "list", "--kafka-connect", f"{stub.url},{other.url.replace('//', '//me:hunter2@')}"
        )
        assert both.returncode == 0, both.stderr
        assert both.stdout.splitlines()[0].split()[:2] == ["CONNECTOR", "CONNECT"]
        assert next(line for line in both.stdout.splitlines() if "there" in line).split()[1] == other.url
        (tmp_path / "ktui").mkdir()
        login = other.url.replace("//", "//me:hunter2@")
        profile = f'[profiles.a]\nzookeeper = "{closed_port()}"\nkafka_connect = ["{stub.url}", "{login}"]\n'
        (tmp_path / "ktui" / "config.toml").write_text(profile)
        (tmp_path / "ktui" / "config.toml").chmod(0o600)
        found = ktui(
            "connector", "describe", "there", "-p", "a", "--timeout", str(SHORT_TIMEOUT_S), home=tmp_path
        )
        assert found.stdout.splitlines()[0] == "there"
        named = ktui("connector", "describe", "there", "-p", "a", "--kafka-connect", other.url, home=tmp_path)
        assert named.stdout.splitlines()[0] == "there"
    gone = ktui("connector", "list", "--json", "--kafka-connect", f"{other.url},{stub.url}")
    assert gone.returncode == 2
    document = json.loads(gone.stdout)
    assert len(document["connectors"]) == 2
    assert [fault["where"] for fault in document["faults"]] == [other.url]


@pytest.mark.extended
def test_unknown_connector_or_invalid_worker_url_prints_a_one_line_error(stub: StubWorker) -> None:
    done = ktui("connector", "describe", "nope", "--kafka-connect", stub.url)
    assert (done.returncode, done.stderr) == (1, f"ktui: There is no connector nope at {stub.url}.\n")
    done = ktui("connector", "list", "--kafka-connect", "host:8083")
    assert (done.returncode, done.stderr) == (
        2,
        "ktui: --kafka-connect: expected a URL such as http://connect:8083\n",
    )


@pytest.mark.slow
def test_connector_validate_reports_config_errors_without_secrets(stub: StubWorker, tmp_path: Path) -> None:
    stub.required = {"bucket": "Where it writes."}
    file = tmp_path / "c.json"
    config = {"connector.class": "S3Sink", "password": "***", "tasks.max": "hunter2"}
    file.write_text(json.dumps({"name": "bad", "config": config}))
    at = ("--kafka-connect", stub.url)
    done = ktui("connector", "validate", "bad", str(file), *at)
    assert done.returncode == 1, done.stderr
    assert done.stdout.splitlines() == [
        "tasks.max: Invalid value *** for configuration tasks.max: Not a number.",
        "bucket: Missing required configuration bucket.",
    ]
    assert stub.sent[-1]["password"] == "hunter2"
    document = json.loads(ktui("connector", "validate", "bad", str(file), "--json", *at).stdout)
    assert (document["valid"], document["errors"][1]["setting"]) == (False, "bucket")
    file.write_text("connector.class = S3Sink\nbucket: orders\n")
    done = ktui("connector", "validate", "new", str(file), *at)
    assert (done.returncode, "is a valid config for new" in done.stdout) == (0, True)
    assert ktui("connector", "validate", "new", str(tmp_path / "none"), *at).returncode == 2


@pytest.mark.slow
def test_connector_offsets_prints_sink_and_source_offsets_without_secrets(stub: StubWorker) -> None:
    stub.offsets = [
        {"partition": {"kafka_topic": "a", "kafka_partition": 3}, "offset": {"kafka_offset": 42}},
        {"partition": {"url": "jdbc:x://me:hunter2@db"}, "offset": {"id": 7}},
    ]
    done = ktui("connector", "offsets", "good", "--kafka-connect", stub.url)
    assert done.stdout.splitlines()[1].split() == ["a:3", "42"]
    as_json = ktui("connector", "offsets", "good", "--json", "--kafka-connect", stub.url).stdout
    assert json.loads(as_json)["offsets"][0] == stub.offsets[0]
    assert "hunter2" not in done.stdout + as_json
