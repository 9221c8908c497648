"""Every help page has a summary, ordered options and examples that the real parsers accept."""

import re
import shlex
from collections.abc import Iterator
from functools import cache
from typing import Any

import click
import pytest

from ktui.tui.cli.examples import EXAMPLES, example_lines
from ktui.tui.cli.help_pages import CONNECTION_FLAGS, LOG_FLAGS, command_path, command_summary
from ktui.tui.cli.root import command_line
from tests.tui.cli.example_parser import check_values, parse
from tests.tui.cli.ktui_runner import ktui
from tools import manual

VERBS = frozenset({
    "Cancel", "Check", "Compare", "Consume", "Create", "Delete", "Diagnose", "Elect", "Export", "Finalize", "Get",
    "Group", "Increase", "Inject", "Inspect", "List", "Manage", "Monitor", "Pause", "Print", "Produce", "Reassign",
    "Record", "Register", "Remove", "Replay", "Reset", "Restart", "Restore",
    "Save", "Resume", "Run", "Send", "Serve", "Set", "Show",
    "Start", "Stop", "Stream", "Unregister", "Update", "Validate", "Abort", "Find", "Balance", "Add", "Describe",
})  # fmt: skip


def walk(context: click.Context) -> Iterator[click.Context]:
    yield context
    group = context.command
    if isinstance(group, click.Group):
        for name in group.list_commands(context):
            command = group.get_command(context, name)
            assert command is not None
            yield from walk(click.Context(command, info_name=name, parent=context))


PAGES = {
    command_path(page): page
    for page in walk(click.Context(command_line(), info_name="ktui", terminal_width=78))
}


def invocations(line: str) -> list[list[str]]:
    """Return the arguments of each ktui command in a shell line."""
    found = re.findall(r"(?:^|\| |\$\()ktui\b((?:'[^']*'|[^'|<>)])*)", line)
    return list(map(shlex.split, found))


def test_every_runnable_command_has_a_help_example() -> None:
    assert set(EXAMPLES) == {
        path for path, page in PAGES.items() if getattr(page.command, "invoke_without_command", True)
    }


@pytest.mark.parametrize("path", EXAMPLES)
def test_each_help_example_parses_and_invokes_the_command_that_it_documents(path: str) -> None:
    lines = [line for line in EXAMPLES[path] if not line.startswith("#")]
    assert lines
    for line in lines:
        contexts = list(map(parse, invocations(line)))
        assert contexts
        assert not path or path in map(command_path, contexts)
        for context in contexts:
            check_values(context)


@pytest.mark.parametrize(
    "line", ["ktui topic lst", "ktui tail", "ktui status --nope", "ktui topic alter orders --partitions many"]
)
def test_validation_of_help_examples_rejects_an_invalid_command_line(line: str) -> None:
    with pytest.raises(click.UsageError):
        check_values(parse(*invocations(line)))


@pytest.mark.parametrize("path", PAGES)
def test_help_page_shows_an_imperative_summary_then_options_then_examples(path: str) -> None:
    page = PAGES[path]
    summary = command_summary(page.command)
    text = page.get_help()
    assert summary.split()[0].rstrip(",") in VERBS
    assert len(summary) <= 76
    options, _, examples = text.partition("\nExamples:\n")
    assert "ktui" in examples
    assert all(line in examples for line in example_lines(path))
    own, _, shared = options.partition("\nConnection options:\n")
    for option in page.command.get_params(page):
        if isinstance(option, click.Option) and not option.hidden:
            assert option.help
            flag = option.opts[-1]
            where = own
            if flag in (*CONNECTION_FLAGS, *LOG_FLAGS):
                assert "ktui help connection" in options
                where = (
                    (shared or own) if len(option.opts) > 1 and flag != "--zookeeper" else connection_page()
                )
            assert re.search(rf"^  (-\S+, )*{flag}\b", where, re.MULTILINE), option.opts
    assert not re.search(r"\bx[<>]|<=x", text)


@cache
def connection_page() -> str:
    return ktui("help", "connection").stdout


def test_help_of_a_simple_command_fits_two_screens() -> None:
    assert len(PAGES["topic create"].get_help().splitlines()) <= 48


@pytest.mark.slow
def test_limits_and_durations_are_in_words() -> None:
    assert "[default: 10s; 0.1s to 1h]" in " ".join(connection_page().split())
    assert "[default: 50000; 1 to 1,000,000]" in " ".join(PAGES["topic keys"].get_help().split())
    assert "x<=" not in manual.page()


def test_top_level_help_lists_each_command_with_its_summary_under_a_category() -> None:
    text = PAGES[""].get_help()
    assert re.findall(r"^([\w ]+):$", text, re.MULTILINE) == [
        *("Monitor", "Manage", "Records", "Access", "Set up"),
        *("Common options", "Console options", "Examples"),
    ]
    for path, page in PAGES.items():
        if path and " " not in path:
            assert f"\n  {path:<11}  {command_summary(page.command)}\n" in text


@pytest.mark.slow
def test_topic_command_prints_its_help_if_no_subcommand_is_given() -> None:
    done = ktui("topic")
    assert (done.returncode, done.stdout) == (2, "")
    assert "\nCommands:\n  list " in done.stderr


@pytest.mark.slow
def test_the_man_page_shows_every_example() -> None:
    page = manual.page().replace("\\(aq", "'")
    assert all(manual.escaped(line) in page for lines in EXAMPLES.values() for line in lines)


@pytest.mark.parametrize(
    ("line", "preferred", "released"),
    [
        ("broker {} 2", "safe-to-stop", "may-stop"),
        ("group {} billing --to-latest", "reset", "reset-offsets"),
        ("partition reassign {} orders:0=1:2", "--assignment", "--move"),
        ("quota delete --user alice {} producer-rate", "--quota", "--limit"),
        ("watch {}", "--per-partition", "--each-partition"),
    ],
)
def test_command_names_from_earlier_releases_are_aliases_of_the_current_names(
    line: str, preferred: str, released: str
) -> None:
    def parsed(name: str) -> tuple[click.Command, dict[str, Any]]:
        context = parse(line.format(name).split())
        return context.command, context.params

    assert parsed(released) == parsed(preferred)
    assert f"\n  {preferred}" in PAGES[line.partition(" {}")[0].partition(" --")[0]].get_help()


@pytest.mark.parametrize("name", ["down", "status", "fault", "upgrade"])
def test_commands_for_an_existing_sandbox_reject_the_options_for_a_new_one(name: str) -> None:
    text = PAGES[f"sandbox {name}"].get_help()
    assert "--data-dir" in text
    assert "--brokers" not in text
    assert "--brokers" in PAGES["sandbox up"].get_help()
    with pytest.raises(click.UsageError, match="--brokers"):
        parse(["sandbox", name, "--brokers", "1"])
