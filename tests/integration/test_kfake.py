"""The main commands and all console screens on franz-go's kfake, as it is and imitating hosted services."""

from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

import pytest

from tests.support.clusters.compatible import build_kfake, kfake
from tests.support.programs.tour import GROUP, RECORDS, Shell, visit_every_screen

pytestmark = [pytest.mark.integration, pytest.mark.extended]


class Variant(NamedTuple):
    """How kfake is started, and what ktui should find missing."""

    options: tuple[str, ...]
    unsupported: tuple[str, ...]
    """The `unsupported` field of `ktui status`, without the controller, which no variant reports."""
    unknown_counts: tuple[str, ...]
    screens: dict[str, str]
    """The patterns for the screens that differ from those of a server that supports everything."""


NO_USERS: Final = {"users": "does not support DescribeUserScramCredentials"}
NO_ADMINISTRATION: Final = {
    **NO_USERS,
    "problems": "This server does not report: log dirs, reassignments",
    "reassignments": "does not support ListPartitionReassignments",
    "acls": "does not support DescribeAcls",
    "quotas": "does not support DescribeClientQuotas",
}
VARIANTS: Final = {
    "plain": Variant((), (), (), {}),
    "eventhubs": Variant(("-like", "eventhubs"), ("reassignments",), ("moving",), NO_ADMINISTRATION),
    "msk": Variant(("-like", "msk"), ("reassignments",), ("moving",), NO_ADMINISTRATION),
    "redpanda": Variant(
        ("-like", "redpanda"),
        ("min.insync.replicas",),
        ("under_min_isr", "at_min_isr"),
        {**NO_USERS, "problems": r"This server does not report: min\.insync\.replicas"},
    ),
    "confluent": Variant(
        ("-like", "confluent"), (), ("moving",), {"reassignments": "needs Describe on Cluster"}
    ),
}


@pytest.fixture(scope="module")
def program(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build_kfake(tmp_path_factory.mktemp("kfake"))


@pytest.fixture(scope="module", params=VARIANTS)
def name(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture(scope="module")
def shell(program: Path, name: str) -> Iterator[Shell]:
    """Start a variant, with three records and a group that has read none of them."""
    with kfake(program, *VARIANTS[name].options) as address:
        shell = Shell(address)
        # The MSK imitation offers Metadata from version 7 only, which the producer has to cope with.
        assert "Wrote 3 records" in shell.run("produce orders --key-separator :", stdin=RECORDS).stdout
        shell.run(f"group reset {GROUP} --topic orders --to-earliest --execute")
        yield shell


def test_status_shows_values_as_unknown_if_the_server_does_not_provide_them(shell: Shell, name: str) -> None:
    status = shell.json("status")
    variant = VARIANTS[name]
    assert [(broker["state"], broker["version"]) for broker in status["brokers"]] == [("up", None)] * 3
    assert status["unsupported"] == ["controller", *variant.unsupported]
    assert "controller" in status["not_known"]
    assert tuple(key for key, count in status["counts"].items() if count is None) == variant.unknown_counts
    text = shell.run("status").stdout
    assert "Kafka-compatible" in text
    assert text.count("This server does not report") == bool(variant.unsupported)
    assert ("Could not read" in text) == (name == "confluent")


def test_doctor_labels_kfake_as_kafka_compatible_instead_of_naming_a_kafka_version(shell: Shell) -> None:
    assert shell.run("doctor").stdout.count("Kafka-compatible") == 4


def test_topic_list_prints_a_single_warning_if_no_broker_reports_its_log_dirs(
    shell: Shell, name: str
) -> None:
    done = shell.run("topic list")
    assert done.stdout.splitlines()[1].split()[:3] == ["orders", "3", "3"]
    assert done.stderr.count("log dirs") == (name in ("eventhubs", "msk", "confluent"))
    assert ("could not read" in done.stderr) == (name == "confluent")


def test_tail_finds_a_record_by_key_on_kfake(shell: Shell) -> None:
    assert shell.run("tail orders --key c2").stdout.split()[-2:] == ["c2", "second"]
    assert "3 partitions" in shell.run("topic describe orders").stdout


def test_group_commands_show_consumer_lag_on_kfake(shell: Shell) -> None:
    assert GROUP in shell.run("group list --lag").stdout
    assert "lag 3 " in shell.run(f"group describe {GROUP}").stdout


def test_safe_to_stop_check_answers_unknown_for_a_kfake_broker(shell: Shell) -> None:
    assert shell.run("broker safe-to-stop 1", code=2).stdout.startswith("broker 1: unknown")


async def test_every_screen_opens_on_kfake_and_says_which_features_are_unsupported(
    shell: Shell, name: str
) -> None:
    screens = await visit_every_screen(shell.address, 1, VARIANTS[name].screens)
    assert "OK so far (unknown: " in screens["overview"]
    if name != "confluent":  # A denied request is a failure, because an ACL could allow it.
        assert {key for key, text in screens.items() if "▲" in text} <= {
            "safe-to-stop",
            "why",
            "group-history",
        }


def test_topic_create_succeeds_on_kfake_whichever_broker_is_the_bootstrap_server(shell: Shell) -> None:
    """kfake does not forward requests, and only one of its brokers is the controller."""
    for broker in shell.json("status")["brokers"]:
        through = Shell(f"{broker['host']}:{broker['port']}")
        assert "Created" in through.run(f"topic create fresh-{broker['id']} --partitions 2").stdout
    assert "Deleted" in shell.run("topic delete fresh-0 --confirm fresh-0").stdout


def test_config_set_reports_success_only_if_the_server_then_returns_the_new_value(
    shell: Shell, name: str
) -> None:
    code, message = {
        "eventhubs": (1, "the server does not support IncrementalAlterConfigs"),
        "redpanda": (4, "the brokers do not report it yet"),  # The imitation returns fixed configs.
    }.get(name, (0, "Changed orders"))
    done = shell.run("config set --topic orders retention.ms=30d", code=code)
    assert message in done.stdout + done.stderr


def test_under_min_isr_count_is_unknown_on_kfake_if_min_isr_exceeds_the_replication_factor(
    program: Path,
) -> None:
    with kfake(program) as address:
        shell = Shell(address)
        created = shell.run("topic create thin --replication-factor 1 --config min.insync.replicas=2")
        assert "may always fail on this server" in created.stderr
        status = shell.json("status")
    assert status["counts"]["under_min_isr"] is None
    assert "min.insync.replicas" in status["not_known"]


def test_status_reports_replication_as_unknown_if_the_server_returns_no_replica_lists(program: Path) -> None:
    with kfake(program, "-like", "eventhubs", "-brokers", "1", "-no-replicas") as address:
        status = Shell(address).json("status")
        verdict = Shell(address).run("broker safe-to-stop 0", code=2).stdout
    assert [(broker["leaders"], broker["replicas"]) for broker in status["brokers"]] == [(3, None)]
    assert status["counts"]["under_replicated"] is None
    assert "replicas" in status["not_known"]
    assert "replicas and ISRs are unknown" in verdict
