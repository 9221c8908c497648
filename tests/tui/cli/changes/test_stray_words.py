"""A word that was meant for an option never becomes a name that a change acts on."""

import shlex

import click
import pytest

from tests.tui.cli.example_parser import parse


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("topic create a --config retention.bytes=1 GiB", "Did you mean retention.bytes=1GiB?"),
        ("topic create --config retention.ms=7 days a", "Did you mean retention.ms=7days?"),
        ("topic create --config=retention.ms=1d 12h", "retention.ms=1d12h"),
        ("topic create --config cleanup.policy=compact, delete a", "cleanup.policy=compact,delete"),
        ("topic create --config cleanup.policy=compact delete a", "cleanup.policy=compact,delete"),
        ("topic create --config=cleanup.policy=delete compact", "cleanup.policy=delete,compact"),
        ("topic create a --config cleanup.policy=compact other", "Unexpected word 'other'"),
        ("topic create a --if-not-exists true", "--if-not-exists takes no value"),
        ("topic create --if-not-exists false a", "--if-not-exists takes no value"),
        ("topic create --topic a --config cleanup.policy=compact other", "Unexpected word 'other'"),
        ("topic create 3 a", "3 would become a topic"),
        ("group reset g --to-earliest --topic a b", "Unexpected word 'b'"),
        ("group reset g --to-datetime 2026-01-31 10:00", "Unexpected word '10:00'"),
        ("config delete retention.ms --topic a b", "Unexpected word 'b'"),
        ("partition elect a --dry-run true", "--dry-run takes no value"),
    ],
)
def test_stray_word_is_refused(line: str, message: str) -> None:
    with pytest.raises(click.UsageError) as refused:
        parse(shlex.split(line))
    assert message in refused.value.message


@pytest.mark.parametrize(
    "line",
    [
        "topic create days GiB true --config retention.ms=7d",
        "topic create --config retention.ms=86400000 a b --partitions 3",
        "topic create --config retention.ms=7d days",
        "topic create --if-not-exists a b",
        "topic create --config retention.ms=60000 -- days",
        "topic create 2026",
        "topic create --config cleanup.policy=compact compact",
        "topic create --topic a --partitions 3 --topic b",
        "topic delete a --confirm a b --confirm b",
        "config set a=1 --topic t b=2",
    ],
)
def test_names_that_are_meant_pass(line: str) -> None:
    parse(shlex.split(line))
