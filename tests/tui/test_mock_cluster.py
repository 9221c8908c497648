"""The main commands and all console screens on librdkafka's mock cluster.

The mock supports no admin request, and sends a surplus byte after each Metadata response.
"""

from collections.abc import Iterator

import pytest

from tests.support.clusters.compatible import mock_cluster
from tests.support.programs.tour import RECORDS, Shell, visit_every_screen

pytestmark = pytest.mark.slow

NOTE = "This server does not report: log dirs, min.insync.replicas, reassignments"


@pytest.fixture(scope="module")
def shell() -> Iterator[Shell]:
    with mock_cluster() as address:
        shell = Shell(address)
        assert "Wrote 3 records" in shell.run("produce orders --key-separator :", stdin=RECORDS).stdout
        yield shell


def test_status_shows_values_as_unknown_if_the_mock_cluster_cannot_provide_them(shell: Shell) -> None:
    status = shell.json("status")
    assert [(broker["state"], broker["version"]) for broker in status["brokers"]] == [("up", None)] * 3
    assert status["unsupported"] == ["controller", "min.insync.replicas", "reassignments"]
    assert status["not_known"] == ["min.insync.replicas", "controller"]
    unknown = {name for name, count in status["counts"].items() if count is None}
    assert unknown == {"under_min_isr", "at_min_isr", "moving"}


def test_doctor_labels_mock_brokers_as_kafka_compatible_instead_of_giving_a_version(shell: Shell) -> None:
    assert shell.run("doctor").stdout.count("Kafka-compatible") == 4


def test_topic_list_reports_unsupported_apis_only_once(shell: Shell) -> None:
    done = shell.run("topic list")
    assert done.stdout.splitlines()[1].split() == ["orders", "4", "3", "?", "?", "ok"]
    assert done.stderr == f"ktui: note: {NOTE}\n"


def test_produced_records_are_read_back_on_a_mock_cluster(shell: Shell) -> None:
    assert shell.run("tail orders --key c2").stdout.split()[-2:] == ["c2", "second"]
    described = shell.run("topic describe orders").stdout.splitlines()
    assert sum(int(row.split()[-2]) for row in described[2:]) == 3


def test_topic_review_is_incomplete_and_has_no_findings_if_describe_configs_is_unsupported(
    shell: Shell,
) -> None:
    review = shell.json("topic review ord*")
    assert (review["complete"], review["findings"], review["topics"]) == (False, [], 1)
    assert "does not support DescribeConfigs" in review["unknown"][0]["reason"]
    assert "Did you mean 'orders'?" in shell.run("topic review odrers", code=1).stderr


def test_safe_to_stop_answers_unknown_on_a_mock_cluster(shell: Shell) -> None:
    assert shell.run("broker safe-to-stop 1", code=2).stdout.startswith("broker 1: unknown")


@pytest.mark.extended(unless=["topic create*", "group list*", "group reset*"])
@pytest.mark.parametrize(
    ("command", "api"),
    [
        ("topic create fresh", "CreateTopics"),
        ("group list --lag", "ListGroups"),
        ("group reset billing --topic orders --to-earliest --execute", "ListGroups"),
        ("group describe billing", "ListGroups"),
        ("group why billing", "ListGroups"),
        ("topic delete orders --confirm orders", "DeleteTopics"),
        pytest.param(
            "config set --topic orders retention.ms=1d", "IncrementalAlterConfigs", marks=pytest.mark.extended
        ),
        ("partition reassignments", "ListPartitionReassignments"),
        ("partition balance", "ListPartitionReassignments"),
        ("acl list", "DescribeAcls"),
    ],
)
def test_unsupported_command_reports_the_missing_kafka_api(shell: Shell, command: str, api: str) -> None:
    code = 2 if command.startswith(("group list", "group describe")) else 1
    assert shell.run(command, code=code).stderr.count(f"the server does not support {api}") == 1


async def test_screens_on_a_mock_cluster_report_which_kafka_apis_are_unsupported(shell: Shell) -> None:
    expected = {
        "overview": r"Kafka-compatible[\s\S]*does not support listing consumer groups",
        "problems": NOTE,
        "groups": "does not support listing consumer groups",
        "group": "does not support listing consumer groups",
        "why": "does not support ListGroups",
        "reassignments": "does not support ListPartitionReassignments",
        "broker-settings": "does not support DescribeConfigs",
        "review": r"orders +\? +unknown",
        "acls": "does not support DescribeAcls",
        "users": "does not support DescribeUserScramCredentials",
        "quotas": "does not support DescribeClientQuotas",
    }
    screens = await visit_every_screen(shell.address, 1, expected)
    assert "OK so far (unknown: min.insync.replicas, controller" in screens["overview"]
    assert [name for name, text in screens.items() if "log dirs" in text] == ["problems"]
    assert {name for name, text in screens.items() if "▲" in text} <= {"safe-to-stop", "group-history"}
