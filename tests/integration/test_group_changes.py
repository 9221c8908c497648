"""Offset and group changes on KRaft and ZooKeeper clusters, verified with librdkafka consumers."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.consumer_group import Group
from tests.integration.real import WITHIN_S, Real
from tests.support.clients.independent import wait_until

pytestmark = pytest.mark.integration


@pytest.fixture
def group(cluster: Sandbox, tmp_path: Path) -> Iterator[Group]:
    made = Group(Real.of(cluster, tmp_path))
    yield made
    made.real.client.delete(made.topic)


def test_group_reset_only_prints_the_plan_unless_the_execute_option_is_given(group: Group) -> None:
    result = group.real.ktui("group", "reset", group.name, "--to-earliest")
    assert result.returncode == 0, result.stderr
    first, second = result.stdout.splitlines()
    assert first.startswith(f"{group.topic} 0   3 → 0   new lag 10   next: 20")
    assert second.startswith(f"{group.topic} 1   2 → 0   new lag 10   next: 20")
    assert "nothing was changed" in result.stderr
    assert group.offsets() == {0: 3, 1: 2}
    assert not (group.real.state / "ktui" / "audit.jsonl").exists()


def test_group_reset_sets_offsets_and_a_consumer_resumes_from_them(group: Group) -> None:
    real = group.real
    output = real.done("group", "reset", group.name, "--to-latest", "--execute")
    assert output == f"Reset the offsets of {group.name} in 2 partitions.\n"
    assert group.offsets() == {0: 10, 1: 10}
    real.done("group", "reset", group.name, "--shift-by", "-4", "--topic", f"{group.topic}:1", "--execute")
    assert group.offsets() == {0: 10, 1: 6}
    assert group.next_record(1) == 6
    real.done("group", "reset", group.name, "--to-offset", "5", "--execute")
    assert group.offsets() == {0: 5, 1: 5}
    real.done("group", "reset", group.name, "--to-time", "-1h", "--execute")
    assert group.offsets() == {0: 0, 1: 0}
    intent = real.audit()[-2]
    assert (intent["operation"], intent["subject"]) == (
        "reset-offsets", {"kind": "group", "names": [group.name]},
    )  # fmt: skip
    assert intent["parameters"]["moves"][0] == {"topic": group.topic, "index": 0, "before": 5, "after": 0}


def test_group_reset_past_the_end_needs_the_group_name(group: Group) -> None:
    words = ("group", "reset", group.name, "--to-offset", "455", "--execute")
    ran = group.real.ktui(*words)
    assert (ran.returncode, "up to 15 records" in ran.stderr) == (3, True)
    assert group.offsets() == {0: 3, 1: 2}
    group.real.done(*words, "--confirm", group.name)
    assert group.offsets() == {0: 10, 1: 10}


@pytest.mark.extended
def test_loop_of_resets_needs_no_confirmation(group: Group) -> None:
    for _ in range(12):
        group.real.done("group", "reset", group.name, "--to-earliest", "--execute")
        group.real.done("group", "reset", group.name, "--shift-by", "1", "--execute")
    assert group.offsets() == {0: 1, 1: 1}


@pytest.mark.extended
def test_group_changes_are_refused_while_a_member_is_active(group: Group) -> None:
    consumer = group.consumer()
    try:
        consumer.subscribe([group.topic])
        wait_until(lambda: consumer.poll(0.2) and len(consumer.assignment()) == 2, WITHIN_S, "it is assigned")
        for words in (
            ("reset", group.name, "--to-earliest", "--execute"),
            ("delete", group.name, "--confirm", group.name),
            ("delete-offsets", group.name, "--topic", group.topic, "--confirm", group.name),
        ):
            assert re.search("Stop (the consumer|them) first", group.real.refused(1, "group", *words))
        assert group.offsets() == {0: 3, 1: 2}
    finally:
        consumer.close()


@pytest.mark.extended
def test_group_delete_is_refused_unless_confirmed_with_the_group_name(group: Group) -> None:
    real = group.real
    assert "was not confirmed" in real.refused(3, "group", "delete", group.name)
    assert "you typed" in real.refused(3, "group", "delete", group.name, "--confirm", "other")
    real.done("group", "reset", group.name, "--to-latest", "--topic", group.topic, "--execute")
    words = ("--topic", group.topic, "--confirm", group.name)
    assert real.done("group", "delete-offsets", group.name, *words).endswith(
        f"Deleted 2 offsets from group {group.name}.\n"
    )
    assert group.offsets() == {}


def test_group_delete_removes_the_consumer_group(group: Group) -> None:
    assert group.exists()
    assert group.real.done("group", "delete", group.name, "--confirm", group.name) == (
        f"Deleted group {group.name}.\n"
    )
    assert not group.exists()


@pytest.mark.extended(unless=["combined-words4-*"])
@pytest.mark.parametrize(
    ("words", "code", "message"),
    [
        (["reset", "nobody", "--to-earliest"], 1, "Group nobody does not exist"),
        (["delete", "nobody", "--confirm", "nobody"], 1, "Group nobody does not exist"),
        (["reset", "G"], 2, "Specify exactly one of --skip-record"),
        (["reset", "G", "--to-time", "soon"], 2, "--to-time: expected a time such as"),
        (["reset", "G", "--to-latest", "--execute", "--read-only"], 3, "read-only mode"),
        (["delete", "G", "--confirm", "G", "--expect-cluster-id", "other"], 3, "other"),
    ],
)
def test_invalid_group_command_fails_and_leaves_offsets_unchanged(
    group: Group, words: list[str], code: int, message: str
) -> None:
    named = [group.name if word == "G" else word for word in words]
    assert message in group.real.refused(code, "group", *named)
    assert group.offsets() == {0: 3, 1: 2}
