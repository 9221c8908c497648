"""`ktui topic`: list, describe, create and delete, with the options that kafka-topics has."""

from __future__ import annotations

from typing import Any

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.amounts import Seconds
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address


@click.group()
def topic() -> None:
    """List, describe, create, change and delete topics."""


@topic.command("list")
@click.option(
    "--under-replicated-partitions", "under_replicated", is_flag=True, help="Partitions with ISR < replicas."
)
@click.option("--unavailable-partitions", "unavailable", is_flag=True, help="Partitions without a leader.")
@click.option(
    "--under-min-isr-partitions", "under_min_isr", is_flag=True, help="Partitions with ISR < min ISR."
)
@click.option(
    "--at-min-isr-partitions", "at_min_isr", is_flag=True, help="Partitions with ISR = min ISR < replicas."
)
@click.option("--exclude-internal", is_flag=True, help="Leave out Kafka's own topics.")
@click.option(
    "--rates",
    "rates_s",
    type=Seconds(min=0.1, max=86_400),
    metavar="SECONDS",
    help="Messages and bytes a second, measured for SECONDS.",
)
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def list_topics(target: ConnectionConfig, **given: Any) -> None:
    """All topics, or the partitions that one of the flags asks for."""
    from ktui.tui.cli.topics.reading import ListQuestion, list_topics

    require_address(target)
    question = ListQuestion(**given)
    if question.rates_s is not None and question.is_about_partitions:
        raise click.UsageError("--rates is about topics; leave out the flags that ask for partitions.")
    run_command(lambda: list_topics(target, question))


@topic.command("describe")
@click.argument("topics", metavar="T...", nargs=-1, required=True)
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def describe_topics(target: ConnectionConfig, topics: tuple[str, ...], *, as_json: bool) -> None:
    """Partitions with leader, replicas, ISR and offsets, and the configuration."""
    from ktui.tui.cli.topics.reading import describe_topics

    require_address(target)
    run_command(lambda: describe_topics(target, topics, as_json=as_json))


@topic.command("producers")
@click.argument("name", metavar="T")
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def list_producers(target: ConnectionConfig, name: str, *, as_json: bool) -> None:
    """Who writes to a topic: producers with their open transactions. Those without idempotence are not seen."""
    from ktui.tui.cli.topics.producers import list_producers

    require_address(target)
    run_command(lambda: list_producers(target, name, as_json=as_json))


create_topic = ChangeCommand(
    "create", "create-topic", "Create a topic and wait until every partition has a leader."
)
topic.add_command(create_topic)
delete_topics = ChangeCommand(
    "delete",
    "delete-topics",
    "Delete topics, each by its id, after its name was typed or given with --confirm.",
    runs="topics.changing.delete_as_given",
    besides=(
        click.Option(
            ["--confirm", CONFIRMED],
            multiple=True,
            metavar="NAME",
            help="The name once more, for each topic.",
        ),
    ),
)
topic.add_command(delete_topics)
alter_topic = ChangeCommand(
    "alter",
    "add-partitions",
    "Add partitions; there is no way back, and keys go to other partitions from then on.",
)
topic.add_command(alter_topic)
delete_records = ChangeCommand(
    "delete-records",
    "delete-records",
    "Delete the oldest records of a topic, up to an offset or a time; they cannot be brought back.",
)
topic.add_command(delete_records)
