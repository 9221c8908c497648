"""Impossible topic names are refused while the command line is parsed."""

import click
import pytest

from ktui.tui.cli.root import command_line


def parse(path: str, *args: str) -> None:
    command = command_line()
    context = click.Context(command)
    *groups, last = path.split()
    for name in groups:
        command = command.get_command(context, name)
        context = click.Context(command, context)
    command.get_command(context, last).make_context(last, list(args), context)


@pytest.mark.parametrize(
    "line",
    [
        "topic delete --if-exists", "topic describe", "topic alter --partitions 2", "tail", "produce", "partition list",
        "config get --topic", "group reset g --topic", "group delete-offsets g --topic", "acl create --topic",
    ],
)  # fmt: skip
def test_carriage_return_is_escaped_and_named_as_the_cause(line: str) -> None:
    words = line.split()
    with pytest.raises(click.UsageError, match=r"'inv\\r' is not a valid topic name.*saved on Windows"):
        parse(" ".join(words[:2]), *words[2:], "inv\r")


@pytest.mark.parametrize(
    ("name", "cause"),
    [
        ("\ufeffinv", "byte-order mark"),
        ("inv pay", "Found: space"),
        ("a,b\x1b", r"'b\\x1b'"),
        ("x" * 250, "249"),
        ("a, t.{b,c}", r"'t\.\{b,c\}': no topic name contains '\{'\. The wildcards are"),
    ],
)
def test_other_impossible_names_get_their_cause(name: str, cause: str) -> None:
    with pytest.raises(click.UsageError, match=cause):
        parse("tail", name)


def test_patterns_lists_partitions_and_stored_acls_are_accepted() -> None:
    parse("tail", "ord*, pay-[!12]", "a?")
    parse("group reset", "g", "--topic", "orders:0,3")
    parse("partition reassign", "--assignment", "orders:0=1:2")
    parse("partition elect", "orders", "--confirm", "orders and lose data")
    parse("acl delete", "--topic", "inv\r")
