"""Pytest plugin that splits `test-all` into named shards: `python3 dev.py test-all --shard records`.

Every shard but `soak` should take less than 30 minutes on 2 cores. `tests/test_shards.py` fails if a file is in no
shard or in several.
"""

from __future__ import annotations

from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

import pytest

TESTS: Final = Path(__file__).parents[1]


def integration(names: str) -> tuple[str, ...]:
    return tuple(f"integration/test_{name}.py" for name in names.split())


SHARDS: Final = {
    # Of `benchmarks/`, `test-all` selects only the tests of the harness: the rest is marked `bench`.
    "unit": ("test_*", "adapters/*", "benchmarks/*", "tui/*", "widgets/*"),
    "changes": integration(
        "administration* application_acls wrong_cluster topics_by_keyboard lost_responses quotas"
        " uncommon_changes refusals_by_keyboard topic_changes users"
    ),
    "security": integration(
        "client_requests docker_page missing_permission permissions security* via zookeeper_authentication"
    ),
    "latency": integration("slow_broker*"),
    "hosts": integration("bundle existing_files"),
    "remote": integration("remote"),
    "credentials": integration("certificate_rotation kerberos oauth"),
    "records": integration(
        "connectors dead_letters* hostile_records confluent_serializers produce* schema_registry search resend tail*"
        " topic_keys"
    ),
    "groups": integration("group* lag share_and_streams_groups open_transactions"),
    "metadata": integration(
        "controller_failover events connect_form metadata_log* migration quorum_loss polling_requests"
        " rates reaction_time placement_map recording request_counts snapshot_accuracy zookeeper_source"
    ),
    "problems": integration(
        "all_clusters false_healthy full_disk connector_problems cluster_problems* start_order"
        " unclean_election problems_screen"
    ),
    "restarts": integration(
        "may_stop may_stop_accuracy may_stop_topologies quorum rolling_restart zookeeper_outage"
    ),
    "incidents": integration("elect_unclean election_advice hanging_transactions log_levels"),
    "backup": integration("backup* interrupted_backups"),
    "balance": integration("balance*"),
    "random-faults": integration("may_stop_under_random_faults"),
    "outages": integration("console_under_random_faults"),
    "watch": integration("watch_*"),
    "sandbox": integration("first_run terminal_behaviour sandbox* common_tasks"),
    "upgrade": integration("upgrade*"),
    "review": integration(
        "config_risks data_loss time_lookup topic_review topic_traffic topic_users undo_advice"
    ),
    "mirror": integration("mirror* topic_diff"),
    "versions": integration("versions"),
    "compatible": integration("kfake"),
    "soak": integration("busy_cluster recording_long"),
}
"""The files of each shard, as shell patterns relative to `tests/`."""


def shards_of(file: Path) -> list[str]:
    """Return the names of the shards that contain a test file."""
    path = file.relative_to(TESTS).as_posix()
    return [name for name, patterns in SHARDS.items() if any(fnmatchcase(path, each) for each in patterns)]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--shard", action="append", choices=list(SHARDS), help="run only this shard of test-all (repeatable)"
    )


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Skip the test files of other shards without importing them."""
    chosen = config.getoption("shard")
    if chosen and collection_path.match("test_*.py") and set(chosen).isdisjoint(shards_of(collection_path)):
        return True
    return None
