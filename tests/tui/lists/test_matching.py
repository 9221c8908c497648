"""The list filter, as the screens apply it."""

import random

import pytest

from ktui.adapters.cluster.partitions import partitions
from ktui.tui.actions.page_stack import Location
from ktui.tui.lists.ordering import LIMIT
from tests.tui import group_builders as groups
from tests.tui.builders import kraft, partition, topic, without_broker_2
from tests.tui.harness import console

pytestmark = pytest.mark.slow

OUTAGE = without_broker_2(
    kraft(
        [
            topic("eu.ledger", [partition(0, [1]), partition(1, [2])]),
            topic("eu.refunds", 3),
            topic("eu.safe", [partition(0, [1, 3]), partition(1, [3, 1])]),
        ]
    )
)


def readers(topics):
    details = {name: groups.detail(name, groups.part(0, 5, 5, topic=read)) for name, read in topics.items()}
    return groups.view(*map(groups.listed, sorted(topics)), details=details)


async def listed(ui, screen, text):
    await ui.app.dispatch.go(Location(screen))
    ui.app.pages.view.set_filter(text)
    await ui.until(lambda: all(one.is_finished for one in ui.app.workers if one.group == "rebuild"))
    rows = ui.app.pages.view.active_table.listed_rows
    return {rows.row(index).key for index in range(rows.count)}


async def test_a_problem_matches_what_it_affects_and_nothing_else():
    found = (
        "ledger",
        "refund",
        "offline",
        "ledger-1",
        "books",
        "topic:ledger is:offline",
        "!ledger",
        "broker:2",
    )
    hidden = ("safe", "ledger-0", "topic:refunds is:offline", "!eu.", "!down", "broker:1", "group:other")
    async with console(OUTAGE) as ui:
        ui.feed.publish(OUTAGE, groups=readers({"books": "eu.ledger", "other": "eu.safe"}))
        await ui.settle()
        results = {text: "broker-missing:2" in await listed(ui, "problems", text) for text in found + hidden}
        assert results == dict.fromkeys(found, True) | dict.fromkeys(hidden, False)
        await listed(ui, "problems", "topic:refunds is:offline")
        await ui.until(lambda: "hides 1 problem" in ui.text)


async def test_plain_text_matches_only_names_and_suggests_a_qualifier():
    async with console(OUTAGE) as ui:
        ui.feed.publish(OUTAGE, groups=readers({"books": "eu.ledger", "other": "eu.safe"}))
        await ui.settle()
        for screen, text, better, rows in (
            ("groups", "ledger", "topic:ledger", {"books"}),
            ("topics", "offline", "is:offline", {"eu.ledger"}),
            ("topics", "other", "group:other", {"eu.safe"}),
            ("partitions", "offline", "is:offline", {("eu.ledger", 1)}),
            ("topics", "eu at min isr", "eu is:at-min-isr", {"eu.refunds"}),
            ("brokers", "safe", "topic:safe", {1, 3}),
        ):
            assert await listed(ui, screen, text) == set()
            await ui.until(lambda better=better: f"/{better}" in ui.text)
            assert await listed(ui, screen, better) == rows
        assert await listed(ui, "brokers", "2") == {2}
        await ui.press("escape", "z")
        assert await listed(ui, "brokers", ui.app.pages.view.filter_text) == {2}


async def test_a_name_that_looks_like_a_qualifier_wins_even_after_its_row_is_gone():
    async with console(OUTAGE) as ui:
        ui.feed.publish(OUTAGE, groups=readers({"books": "eu.ledger", "old-topic:ledger": "eu.safe"}))
        await ui.settle()
        assert await listed(ui, "groups", "!topic:ledger") == {"books"}
        assert await listed(ui, "groups", "topic:ledger") == {"old-topic:ledger"}
        ui.feed.publish(OUTAGE, groups=readers({"books": "eu.ledger"}))
        await ui.until(lambda: "No matches" in ui.text)


async def test_the_end_of_a_name_finds_a_partition_only_if_no_name_matches():
    names = ("orders", "eu.orders", "a.refunds", "b.refunds", "eu-west", "x.west-1.audit")
    async with console(kraft(topic(name, 2) for name in names)) as ui:
        assert await listed(ui, "partitions", "orders-1") == {("orders", 1)}
        assert await listed(ui, "partitions", "refunds-1") == {("a.refunds", 1), ("b.refunds", 1)}
        assert await listed(ui, "partitions", "west-1") == {("x.west-1.audit", 0), ("x.west-1.audit", 1)}
        assert await listed(ui, "topics", "refunds-1") == set()
        assert await listed(ui, "topics", "!topic:~(") == set()


async def test_blocked_lists_the_partitions_that_are_offline_or_under_min_isr():
    rows = [partition(0, [2]), partition(1, [1, 2]), partition(2, [1, 2, 3]), partition(3, [1, 3])]
    async with console(without_broker_2(kraft([topic("a", rows), topic("b", 1)]))) as ui:
        assert await listed(ui, "partitions", "is:blocked") == {("a", 0), ("a", 1)}
        assert await listed(ui, "topics", "is:blocked") == {"a"}
        assert await listed(ui, "topics", "blocked") == set()
        await ui.until(lambda: "/is:blocked" in ui.text)


async def test_qualifiers_agree_with_the_metadata():
    dice = random.Random(94)
    snapshot = without_broker_2(
        kraft(
            topic(f"t{number}", [partition(i, dice.sample([1, 2, 3], dice.randint(1, 3))) for i in range(4)])
            for number in range(14)
        )
    )
    conditions = {
        "broker:1": lambda _, row: 1 in row.replicas,
        "Broker:2,3": lambda _, row: row.replicas != (1,),
        "is:offline": lambda _, row: not row.isr,
        "is:under-replicated": lambda _, row: 2 in row.replicas,
        "is:problem": lambda _, row: 2 in row.replicas,
        "topic:t1": lambda name, _: "t1" in name,
        "topic:=t1": lambda name, _: name == "t1",
        "topic:t3-2": lambda name, row: (name, row.index) == ("t3", 2),
    }
    async with console(snapshot) as ui:
        for _ in range(40):
            terms = {term: dice.random() < 0.4 for term in dice.sample([*conditions], dice.randint(1, 3))}
            text = " ".join("!" * is_negated + term for term, is_negated in terms.items())
            assert await listed(ui, "partitions", text) == {
                (each.name, row.index)
                for each in snapshot.topics
                for row in partitions(each.table)
                if all(conditions[term](each.name, row) != is_negated for term, is_negated in terms.items())
            }, text


async def test_a_group_finds_the_outage_of_its_coordinator_or_its_offsets_partition():
    offsets = topic("__consumer_offsets", [partition(0, [1]), partition(1, [2])], is_internal=True)
    outage = without_broker_2(kraft([offsets]))
    # Java's hash of a single letter is its code, so `q` commits to partition 1, and `x` and `z` to partition 0.
    view = groups.view(groups.listed("q"), groups.listed("x", coordinator=2), groups.listed("z"), details={})
    async with console(outage) as ui:
        ui.feed.publish(outage, groups=view)
        await ui.settle()
        found = [
            "broker-missing:2" in await listed(ui, "problems", f"group:{name} !topic:a") for name in "qxz"
        ]
        assert found == [True, True, False]
        assert await listed(ui, "groups", "!topic:ledger") == set(), "their offsets are unknown"


async def test_a_filter_finds_an_unhealthy_partition_beyond_the_limit_of_the_list():
    async with console(without_broker_2(kraft([topic("aaa", LIMIT + 1), topic("eu-west-1", 2)]))) as ui:
        await ui.press("5", "tab", "tab")
        for text in ("eu-west-1", "topic:west", "west-1-0"):
            assert ("eu-west-1", 0) in await listed(ui, "problems", text)


async def test_words_combine_and_a_group_shares_the_fate_of_its_partitions():
    details = {
        name: groups.detail(name, groups.part(index, 5, 5, topic="eu.ledger"))
        for index, name in enumerate(("first half", "half after first"))
    }
    async with console(OUTAGE) as ui:
        ui.feed.publish(OUTAGE, groups=groups.view(*map(groups.listed, details), details=details))
        await ui.settle()
        for screen, text, rows in (
            ("topics", "led eu", {"eu.ledger"}),
            ("topics", "!led !safe", {"eu.refunds"}),
            ("topics", "is:single", {"eu.ledger"}),
            ("groups", "first half", {"first half"}),
            ("groups", "half first", set(details)),
            ("groups", "is:offline", {"half after first"}),
            ("groups", "broker:2", {"half after first"}),
        ):
            assert await listed(ui, screen, text) == rows, text
        await listed(ui, "groups", "")
        assert ui.app.pages.view.table.listed_rows.row(0).key == "half after first"


async def test_an_empty_result_tells_a_typo_from_good_news():
    async with console(OUTAGE) as ui:
        await ui.press("slash", *"ledger", "enter")
        assert (ui.app.page_stack.here.screen, ui.app.pages.view.filter_text) == ("problems", "ledger")
        for text, hint in (
            ("topic:safe is:offline", "is valid"),
            ("is:at min isr", 'for "min isr"'),
            ("is:offline>3", "spelling"),
        ):
            assert await listed(ui, "topics", text) == set()
            await ui.until(lambda hint=hint: hint in ui.text)
