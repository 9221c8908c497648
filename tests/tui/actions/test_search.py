"""Commands are found by the words that Kafka operators use."""

import pytest

from ktui.tui.actions.commands import BY_NAME, COMMANDS
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.actions.search import find_by_synonym, search

FIRST_RESULT = {
    "groups": ("lag", "consumer lag", "consumers", "cg", "list consumer groups"),
    "reassign": ("reassign", "replication factor", "rf", "change the replication factor", "decommission"),
    "reset-offsets": ("reset offsets", "reset offset", "how do I reset consumer offsets", "rewi"),
    "partitions": ("isr", "in sync replicas"),
    "problems": ("urp", "under replicated"),
    "transactions": ("txn", "hanging transactions"),
    "brokers": ("disk", "disk usage"),
    "quorum": ("who is the controller",),
    "topics": ("bytes", "topics", "retention"),
    "edit-config": ("config", "retention.ms", "update settings"),
    "clusters": ("ctx",),
    "dlq": ("dlq", "dead letter queue"),
    "acls": ("acl", "permissions", "permisions"),
    "safe-to-stop": ("rolling restart", "restart a broker"),
    "elect": ("leader election",),
    "delete-records": ("purge", "remove messages"),
    "export": ("export",),
    "sort": ("sort",),
}


@pytest.mark.parametrize(("name", "queries"), FIRST_RESULT.items(), ids=FIRST_RESULT)
def test_command_search_ranks_the_right_command_first_for_common_kafka_terms(
    name: str, queries: tuple[str, ...]
) -> None:
    assert {query: search(query)[0].command.name for query in queries} == dict.fromkeys(queries, name)


@pytest.mark.parametrize(
    ("query", "name"),
    [
        ("filter messages by a JSON field", "tail"),
        ("produce a message with headers", "produce"),
        ("offline log dirs", "problems"),
        ("log directories offline", "problems"),
        ("read from a timestamp", "from"),
        ("restart the failed connector", "restart-connector"),
        # Only some of the words match, and the rarest of them decide.
        ("rewind consumer to yesterday", "reset-offsets"),
        ("truncate my huge staging topic", "delete-records"),
        ("graceful broker shutdown", "safe-to-stop"),
    ],
)
def test_command_search_ranks_the_right_command_first_for_a_natural_phrase(query: str, name: str) -> None:
    assert search(query)[0].command.name == name


@pytest.mark.slow
def test_command_search_ranks_a_command_first_if_the_query_is_its_exact_name() -> None:
    first = {word: (search(word)[0].command.name, each.name) for each in COMMANDS for word in each.aliases}
    assert {word: names for word, names in first.items() if names[0] != names[1]} == {}


def test_command_search_finds_nothing_for_scattered_letters_or_a_blank_query() -> None:
    assert search("dtpc") == []
    assert search("  ") == []


@pytest.mark.slow
def test_command_that_skips_confirmation_is_found_only_by_searching_its_exact_name() -> None:
    assert {each.name for each in COMMANDS if each.skips_plan} == {
        "restart-connector", "pause-connector", "resume-connector",
    }  # fmt: skip
    restart = BY_NAME["restart-connector"]
    assert search("restart connector")[0].command is restart
    for query in ("rolling restart", "restart broker", "failed tasks", "restrat", "never restart connector"):
        assert restart not in [each.command for each in search(query)]
    assert find_by_synonym("restart connector") is None


def test_every_screen_specific_command_points_to_a_screen_that_opens_without_an_argument() -> None:
    assert [each.name for each in COMMANDS if each.is_local and each.where is None] == ["unmark"]
    assert not any(SCREENS[each.where.screen].argument.is_required for each in COMMANDS if each.where)
