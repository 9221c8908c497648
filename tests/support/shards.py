"""Pytest plugin that splits `test-all` into named shards: `python3 dev.py test-all --shard records`.

Every shard should take less than 30 minutes on 2 cores, except for `soak`, which runs only on request.
`tests/test_shards.py` fails if a file is in no shard or in several.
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
    # Everything outside `tests/integration`.
    "unit": ("test_*", "adapters/*", "benchmarks/*", "released/*", "tools/*", "tui/*", "widgets/*"),
    # The acceptance test; changes to topics, configs, users and quotas; lost responses; crossed cluster addresses.
    "changes": integration(
        "administration* application_acls core wrong_cluster topics_by_keyboard lost_responses quotas"
        " uncommon_changes refusals_by_keyboard topic_changes users provisioning simulated_cluster"
    ),
    # Authentication, permissions and tunnels.
    "security": integration(
        "client_requests docker_page missing_permission permissions security* via zookeeper_authentication"
    ),
    # Slow brokers and their causes, with three kinds of metrics endpoint.
    "latency": integration("slow_broker*"),
    # Existing client and broker files; the bundle in a minimal Debian; every command on a narrow terminal.
    "hosts": integration("bundle existing_files narrow_terminal"),
    # The console, `watch` and commands at 300 ms and 2 Mbit/s, with slow logins and a dropped link.
    "remote": integration("remote"),
    # Expiring and rotated keytabs, tickets, OAuth tokens and certificates.
    "credentials": integration("certificate_rotation kerberos oauth"),
    # Tail, search, produce, dead-letter queues, schemas and connectors.
    "records": integration(
        "connectors dlq* hostile_records confluent_serializers produce* schema_registry search resend tail*"
        " topic_keys"
    ),
    # Consumer groups, lag and open transactions.
    "groups": integration("group* lag share_and_streams_groups open_transactions"),
    # The three metadata sources, events, rates and recordings.
    "metadata": integration(
        "config_passes controller_failover events connect_form metadata_log* migration quorum_loss polling_requests"
        " lists past_events rates placement_map recording request_counts snapshot_accuracy zookeeper_source"
    ),
    # Every kind of problem, and several clusters at once.
    "problems": integration(
        "all_clusters complete_results false_healthy full_disk connector_problems cluster_problems* start_order"
        " unclean_election problems_screen"
    ),
    # `safe-to-stop`, rolling restarts and a ZooKeeper outage.
    "restarts": integration(
        "safe_to_stop safe_to_stop_accuracy safe_to_stop_topologies quorum rolling_restart zookeeper_outage"
    ),
    # A migration with a rollback, a new listener, every state of an outage, and `status` throughout rolling restarts.
    "transitions": integration("migration_phases broker_transitions dead_broker"),
    # Thirty users, and each kind of process, in every kind of ZooKeeper outage, judged from the broker's side.
    "footprint": integration("footprint*"),
    # Memory, requests and terminal output: when idle, and with many partitions, groups or records.
    "scale": integration("idle_console scale_*"),
    # Hanging transactions, unclean leader elections and broker log levels.
    "incidents": integration("elect_unclean election_advice hanging_transactions log_levels"),
    # Outages that are ended by following ktui's advice, and changes that are unsafe during one.
    "advice": integration("outage_advice"),
    # Topic backups and restores: from Kafka 2.8 to the newest release, and with killed leaders.
    "backup": integration("backup* interrupted_backups"),
    # Batched reassignments: 1 GB of records on four brokers, with a broker and ktui killed; Kafka 2.4;
    # controller failovers.
    "balance": integration("balance*"),
    # `may-stop` under seeded random faults (`KTUI_TEST_SEED`).
    "random-faults": integration("safe_to_stop_under_random_faults"),
    # The console, `status`, `topic list`, `topic describe` and the exporter against the truth, under seeded
    # random faults, throttles, a reassignment, a deletion, an emptied disk and a flapping broker.
    "outages": integration("console_under_random_faults"),
    # Health, reads and `safe-to-stop` under seeded network partitions; changes through a stale broker.
    "partitions": integration("network_partitions stale_broker"),
    # Kills, restarts, reloads and a lost quorum behind HAProxy, plain and with SNI routing.
    "proxies": integration("behind_haproxy"),
    # 20,000 seeded random keys, clicks, pastes and resizes, in ten runs (`-k seed3`, `KTUI_TEST_SEED`).
    "random-input": integration("random_input"),
    # Metrics and alerts, with Prometheus and Alertmanager.
    "watch": integration("watch_*"),
    # The sandbox's processes, the first run, terminal behaviour, and the web view behind nginx.
    "sandbox": integration("first_run terminal_behaviour sandbox* common_tasks web_view"),
    # The migration from ZooKeeper to the newest release, both following and ignoring the advice of `ktui
    # upgrade`.
    "upgrade": integration("upgrade*"),
    # `ktui topic review`, `ktui topic traffic` and lookups by time on three Kafka versions; tiered storage,
    # and changes and advice that can lose records.
    "review": integration(
        "config_risks data_loss time_lookup topic_review topic_traffic topic_users undo_advice"
    ),
    # A real MirrorMaker between two clusters, dedicated and on Kafka Connect; `ktui topic diff`.
    "mirror": integration("mirror* topic_diff topic_files"),
    # Each Kafka version that the sandbox has.
    "versions": integration("versions znode_configs zookeeper_routes"),
    # Commands and generated key searches, beside the last release (`KTUI_TEST_RELEASE`, `KTUI_TEST_SEED`).
    "compare": integration("compare"),
    # Decoding and completion with the lowest versions that `pyproject.toml` allows.
    "lowest": integration("lowest_versions"),
    # franz-go's kfake, plain and imitating hosted services.
    "compatible": integration("kfake"),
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
