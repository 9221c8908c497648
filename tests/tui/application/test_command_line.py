import pytest

from ktui.tui.actions.command import CommandError
from ktui.tui.application.command_line import MAX_COMPLETIONS, completions, parse
from ktui.tui.views.table_view import TableView
from tests.tui.builders import kraft, large, small, topic
from tests.tui.harness import console


@pytest.mark.parametrize(
    ("text", "name", "argument"),
    [
        ("topics", "topics", ""),
        ("topics pay", "topics", "pay"),
        ("  Topics   pay  ", "topics", "pay"),
        ("topic orders", "topic", "orders"),
        ("broker 2", "broker", "2"),
        ("urp", "problems", ""),
        ("q", "quit", ""),
        ("over", "overview", ""),
        ("create", "create", ""),
        ("delete orders", "delete", "orders"),
        ("quor", "quorum", ""),
        ("cg billing", "groups", "billing"),
        ("consumers", "groups", ""),
        ("consumer lag", "groups", ""),
        ("isr", "partitions", ""),
        ("rf", "reassign", ""),
        ("undo", "recreate", ""),
        ("undo orders", "recreate", "orders"),
        ("reassign partitions", "reassign", ""),
        ("ctx", "clusters", ""),
        ("txn", "transactions", ""),
        ("restart broker", "safe-to-stop", ""),
        ("skin light", "theme", "light"),
        ("snooze 2h", "snooze", "2h"),
        ("retry-zookeeper", "retry-zookeeper", ""),
    ],
)
def test_command_bar_entry_parses_to_its_command_and_argument(text: str, name: str, argument: str) -> None:
    order = parse(text)
    assert (order.command.name, order.argument) == (name, argument)


@pytest.mark.parametrize(
    ("text", "part"),
    [
        ("nonsense", "Unknown command 'nonsense'. Press ctrl+p"),
        ("", "Unknown command ''"),
        ("tpoics", "Did you mean :topics"),
        ("br", "'br' is ambiguous: it matches brokers, broker."),
        ("retry", "Unknown command 'retry'. Did you mean :send-back?"),
        ("retry-z", "Unknown command 'retry-z'"),
        ("broker", "requires a broker ID"),
        ("broker two", "requires a broker ID"),
        ("topic", "requires a topic name"),
        ("pause now", "does not accept an argument"),
    ],
)
def test_invalid_command_bar_entry_is_rejected_with_the_reason(text: str, part: str) -> None:
    with pytest.raises(CommandError) as caught:
        parse(text)
    assert part in str(caught.value)


def test_command_bar_completion_offers_commands_and_their_arguments() -> None:
    snapshot = small()
    assert completions("to", snapshot, may_change=True) == ["topics", "topic"]
    assert completions("topic o", snapshot, may_change=True) == ["topic orders"]
    assert completions("topics ", snapshot, may_change=True)[0] == "topics __consumer_offsets"
    assert completions("broker ", snapshot, may_change=True) == ["broker 1", "broker 2", "broker 3"]
    for word in ("acls", "schemas"):  # Most ACLs and subjects are named like topics.
        assert completions(f"{word} ord", snapshot, may_change=True) == [f"{word} orders"]
    assert completions("nonsense x", snapshot, may_change=True) == []
    assert "create" in completions("", snapshot, may_change=True)
    assert "create" not in completions("", snapshot, may_change=False)


def test_command_bar_completes_a_synonym_such_as_rf_to_the_command_name() -> None:
    assert completions("rf", small(), may_change=True) == ["reassign"]
    assert completions("rf", small(), may_change=False) == []
    assert completions("gran", small(), may_change=True) == ["create-acl"]


@pytest.mark.parametrize("name", ["messages", "snoo"])
def test_command_bar_opens_a_topic_whose_name_is_also_a_command_synonym_or_abbreviation(name: str) -> None:
    assert parse(name, kraft([topic(name)])) == parse(f"topic {name}")


@pytest.mark.slow
async def test_table_commands_such_as_sort_and_filter_run_from_the_command_bar() -> None:
    async with console(small()) as ui:

        async def run(text: str) -> None:
            await ui.press("colon", *text, "enter")

        await run("sort")
        await ui.until(lambda: ":sort is not available here. Go to :topics." in ui.text)
        await ui.press("3")
        view = ui.app.pages.view
        assert isinstance(view, TableView)
        before = view.sort
        await run("sort")
        assert view.sort != before
        await run("filter pay")
        await ui.until(lambda: view.table.cursor_key == "payments")
        await run("mark")
        await ui.until(lambda: view.marks == {"payments"})
        await run("delete-offsets")
        assert not ui.app.has_dialog
        await run("open")
        await ui.until(lambda: ui.app.page_stack.here.subject == "payments")


@pytest.mark.slow
def test_command_bar_caps_the_number_of_topic_completions() -> None:
    found = completions("topic topic-0409", large(66_667, 3), may_change=True)
    assert found[0] == "topic topic-040900"
    assert len(found) == MAX_COMPLETIONS


def test_command_bar_completion_omits_topic_names_with_control_characters() -> None:
    snapshot = kraft([topic("a\x1b"), topic("ab")])
    assert completions("topic a", snapshot, may_change=True) == ["topic ab"]


@pytest.mark.parametrize(("text", "same"), [("orders", "topic orders"), ("orders c42", "tail orders c42")])
def test_bare_topic_name_in_the_command_bar_opens_the_topic(text: str, same: str) -> None:
    assert parse(text, small()) == parse(same)
