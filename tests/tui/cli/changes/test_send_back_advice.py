"""The advice of `dlq send-back` on newer values works, and does only what the run has shown."""

import shutil

import pytest

from ktui.adapters.changes.executor import ChangePaths
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.adapters.changes.dlq.compacted_stage import Stage
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.partition import StoredBatch
from tests.tui.cli.changes.simulated_shell import shell_for

pytestmark = pytest.mark.slow

SEND = "dlq send-back dlq --wait 0 --no-transactions -p dev"


@pytest.fixture
def stage(tmp_path) -> Stage:
    stage = Stage(ChangePaths(tmp_path / "audit", tmp_path))
    stage.fail(b"ann", b"10")
    stage.fail(b"bob", b"20")
    stage.write(b"ann", b"99")
    return stage


@pytest.fixture
def run(stage, tmp_path, monkeypatch, capsys):
    """Run each command with a new state directory."""
    run = shell_for(stage.cluster, tmp_path, monkeypatch, capsys)

    def run_anew(line: str):
        for journals in list(tmp_path.rglob("sent-back")):
            shutil.rmtree(journals)
        return run(line)

    return run_anew


def advised(text: str) -> str:
    return " ".join(text.rpartition("run:")[2].partition("ktui: note:")[0].split())


def test_unknown_cleanup_policy_sends_nothing_until_the_printed_command_sends_all_once(stage, run):
    stage.cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    planned = run(SEND)
    refused = run(f"{SEND} --execute")
    assert (planned.code, refused.code, stage.table.values()[3:]) == (0, 3, [])
    for ended in (planned, refused):
        assert "may replace newer values" in ended.err
        assert "DescribeConfigs on topic accounts" in ended.err
        assert "add --execute" not in ended.err
    assert advised(planned.err) == refused.printed_command
    assert (run(refused.printed_command).code, stage.table.values()[3:]) == (0, [b"10", b"20"])


def test_advice_after_a_partial_run_sends_only_the_skipped_dead_letter(stage, run):
    partial = run(f"{SEND} --execute")
    assert (partial.code, run(advised(partial.err)).code) == (4, 0)
    assert stage.table.values()[3:] == [b"20", b"10"]


def test_run_that_skips_everything_exits_4_and_its_plan_does_not_advise_execute_alone(stage, run):
    stage.write(b"bob", b"99")
    planned = run(SEND)
    assert "no dead letter would be sent" in planned.err
    assert "add --execute" not in planned.err
    assert "From a new state directory, it can duplicate" in planned.err
    assert (run(f"{SEND} --execute").code, stage.table.values()[4:]) == (4, [])


@pytest.mark.parametrize("executes", ["", "--execute"])
@pytest.mark.parametrize("policy", ["compact,delete", None])
def test_run_that_advises_the_phrase_shows_the_other_harm_that_it_accepts(stage, run, policy, executes):
    if policy is None:
        stage.cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    else:
        stage.cluster.configs["accounts"] = {"cleanup.policy": policy, "retention.ms": "604800000"}
    # The original is old, and its timestamp is the one that is kept.
    stage.table.batches[0] = StoredBatch(
        range(1), batch([SampleRecord(0, 1, b"ann", b"10", [])]), [1], 1, [b"10"]
    )
    ended = run(f"{SEND} --record 0:0 --keep-timestamp {executes}")
    assert "and replace newer values" in ended.err
    assert "can delete the record at once" in ended.err
    assert stage.table.values()[3:] == []
