"""Pytest plugin that splits `test-all` into named shards: `python3 dev.py test-all --shard records`.

The release gate's shards are grouped by subject. The others are grouped by the cluster that their files need, so that
a shared cluster starts once. Each must fit in a job of `nightly.yml`, except `soak`, which runs only on request.
`tests/test_shards.py` fails if a file is in no shard or in several.
"""

from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

import pytest

TESTS: Final = Path(__file__).parents[1]


def integration(names: str) -> tuple[str, ...]:
    return tuple(f"integration/test_{name}.py" for name in names.split())


SHARDS: Final = {
    # Everything outside `tests/integration`.
    "unit": ("test_*", "adapters/*", "benchmarks/*", "released/*", "tools/*", "tui/*", "widgets/*"),
    # --- The release gate ---
    # The acceptance test; changes to topics, configs, users and quotas; lost responses; crossed cluster addresses.
    "changes": integration(
        "administration* application_acls core wrong_cluster topics_by_keyboard lost_responses quotas"
        " uncommon_changes refusals_by_keyboard topic_changes users provisioning simulated_cluster"
    ),
    # Tail, search, produce, dead-letter queues, schemas and connectors.
    "records": integration(
        "connectors dlq* hostile_records confluent_serializers produce* schema_registry search resend tail*"
        " topic_keys"
    ),
    # Authentication, permissions and tunnels.
    "security": integration(
        "change_lists client_requests docker_page missing_permission permissions security* via"
        " zookeeper_authentication"
    ),
    # Each Kafka version that the sandbox has.
    "versions": integration("versions znode_configs zookeeper_routes"),
    # Topic backups and restores: from Kafka 2.8 to the newest release, and with killed leaders.
    "backup": integration("backup* interrupted_backups"),
    # The console, `watch` and commands at 300 ms and 2 Mbit/s, with slow logins and a dropped link.
    "remote": integration("remote"),
    # Commands and generated key searches, beside the last release (`KTUI_TEST_RELEASE`).
    "compare": integration("compare"),
    # Existing client and broker files; the bundle in a minimal Debian; every command on a narrow terminal.
    "hosts": integration("bundle existing_files narrow_terminal"),
    # --- By cluster ---
    # The `cluster` fixture: groups, metadata sources, events, problems, metrics, the terminal and the web view.
    "shared-cluster": integration(
        "all_clusters cluster_problems cluster_problems_custom_brokers config_passes controller_failover"
        " elect_unclean events group_causes group_changes group_offsets group_problem* groups lag lists"
        " metadata_log past_events polling_requests problems_screen quorum_loss rates recording request_counts"
        " safe_to_stop sandbox snapshot_accuracy start_order terminal_behaviour topic_files unclean_election"
        " watch_metrics web_view zookeeper_source"
    ),
    # One broker of the file's own, or a stand-in: credentials, group types, transactions, lookups by time, kfake.
    "single-broker": integration(
        "certificate_rotation config_risks connect_form connector_problems false_healthy full_disk group_directory"
        " group_history group_types group_without_commits hanging_transactions idle_console kerberos kfake"
        " log_levels lowest_versions oauth open_transactions sandbox_processes share_and_streams_groups"
        " time_lookup topic_traffic watch_alertmanager"
    ),
    # Several brokers of the file's own, mostly to break them: restarts, outages, slow brokers and reassignments.
    "multi-broker": integration(
        "balance* behind_haproxy broker_transitions cluster_problems_network cluster_problems_node_faults"
        " common_tasks complete_results data_loss dead_broker election_advice false_alarms first_run footprint*"
        " metadata_log_long outage_advice placement_map quorum rolling_restart safe_to_stop_accuracy"
        " safe_to_stop_topologies slow_broker* topic_review undo_advice watch_alerts zookeeper_outage"
    ),
    # A cluster that migrates from ZooKeeper to KRaft, or to another Kafka version.
    "upgrade": integration("migration* upgrade*"),
    # A source and a target cluster, mostly with MirrorMaker between them.
    "mirror": integration("mirror* topic_diff topic_users"),
    # A cluster with very many partitions, topics, groups or records.
    "scale": integration("scale_*"),
    # A cluster under seeded random faults, network partitions or console input.
    "random": integration("*_under_random_faults network_partitions random_input stale_broker"),
    # Two hours of a console and a watcher, an hour of recording, and half an hour each of a busy cluster and of
    # broker failures.
    "soak": integration("busy_cluster console_after_faults long_session recording_long"),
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
    """Skip the test files of other shards without importing them. Without `--shard`, skip only the soak tests."""
    if not collection_path.match("test_*.py") or not collection_path.is_relative_to(TESTS):
        return None
    chosen = config.getoption("shard")
    shards = shards_of(collection_path)
    is_skipped = set(chosen).isdisjoint(shards) if chosen else "soak" in shards
    return is_skipped or None
