"""The shards of `test-all` together run every test exactly once."""

import subprocess
import sys

import pytest

from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.shards import SHARDS, TESTS, pytest_ignore_collect, shards_of

# pytest finds tests by both of these patterns.
FILES = [*TESTS.rglob("test_*.py"), *TESTS.rglob("*_test.py")]


@pytest.mark.slow
def test_every_test_file_is_in_exactly_one_shard():
    misplaced = {str(file): shards for file in FILES if len(shards := shards_of(file)) != 1}
    assert misplaced == {}, "edit SHARDS in tests/support/shards.py"


def test_every_shard_pattern_matches_a_file():
    assert [each for patterns in SHARDS.values() for each in patterns if not any(TESTS.glob(each))] == []


@pytest.mark.slow
def test_shard_option_collects_one_shard_and_nothing_else():
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "--tier=all", "--shard=soak"]
    done = subprocess.run(
        command, cwd=TESTS.parent, capture_output=True, text=True, timeout=PROCESS_PATIENCE_S, check=True
    )
    assert {line.partition("::")[0] for line in done.stdout.splitlines() if "::" in line} == {
        "tests/integration/test_busy_cluster.py",
        "tests/integration/test_console_after_faults.py",
        "tests/integration/test_long_session.py",
        "tests/integration/test_recording_long.py",
    }


@pytest.mark.slow
def test_only_the_soak_tests_are_skipped_if_no_shard_is_selected(pytestconfig, monkeypatch):
    monkeypatch.setattr(pytestconfig.option, "shard", None)
    skipped = {file.name for file in FILES if pytest_ignore_collect(file, pytestconfig)}
    assert skipped == {
        "test_busy_cluster.py",
        "test_console_after_faults.py",
        "test_long_session.py",
        "test_recording_long.py",
    }
