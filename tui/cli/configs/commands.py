"""The `ktui config` commands, which get, set and delete topic, broker and group configs."""

from collections.abc import Callable, Coroutine, Mapping
from functools import partial
from typing import Any, Final

import click

from ktui.adapters.changes.topics.configs import config_owners_from_field
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.topic_patterns import is_pattern
from ktui.tui.cli.changes.change_command import ChangeCommand, is_given, match_option
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.adapters.changes.operation import Operation
lazy from ktui.tui.cli.configs import reading
lazy from ktui.tui.cli.configs.across_brokers import compare_brokers
lazy from ktui.tui.cli.configs.across_topics import show_configs_of_topics
lazy from ktui.tui.cli.configs.changing import run_matching_change

_ALL_BROKERS: Final = "*"


def _parse_brokers(
    context: click.Context, option: click.Parameter, texts: tuple[str, ...]
) -> tuple[int | str, ...]:
    """Return the broker IDs, with `_ALL_BROKERS` for the word all."""
    return tuple(
        _ALL_BROKERS
        if text.lower() in ("all", _ALL_BROKERS)
        else click.IntRange(min=0)(text, option, context)
        for text in texts
    )


@click.group(cls=CommandGroup)
def config() -> None:
    """Get, set and delete topic, broker and group configs."""


@config.command("get")
@click.argument("keys", metavar="[KEY]...", nargs=-1)
@click.option("--all", "is_all", is_flag=True, help="Also show configs that have their default value.")
@click.option(
    "--documentation", "is_documented", is_flag=True, help="Show the broker's documentation for each config."
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@click.option(
    "--topic", multiple=True, metavar="TOPIC", help="Show the configs of this topic or pattern (repeatable)."
)
@click.option(
    "--broker",
    multiple=True,
    callback=_parse_brokers,
    metavar="ID",
    help="Show the configs of this broker, or of 'all' (repeatable).",
)
@click.option("--broker-defaults", is_flag=True, help="Show the cluster-wide broker defaults.")
@click.option("--group", metavar="GROUP", help="Show the configs of this group (Kafka 4.0 or later).")
@allow_incomplete_option
@connection_options
def show_configs(
    target: ConnectionConfig,
    keys: tuple[str, ...],
    *,
    is_all: bool,
    is_documented: bool,
    as_json: bool,
    as_csv: bool,
    **whose: Any,
) -> None:
    """Show configs and the source of each value.

    Without --topic, --broker, --broker-defaults or --group, the first argument is a topic. Sensitive values are never
    shown.

    Several topics, or a pattern with the wildcards * and ?, are grouped by value and source. For several brokers, only
    the configs that differ are shown, apart from IDs, racks and addresses.
    """
    way, value, config_keys = _choose_owner(whose, keys)
    has_several = way in ("topic", "broker") and _selects_several(value)
    if has_several and is_documented:
        raise click.UsageError("--documentation applies to one topic, broker or group.")
    read: Callable[..., Coroutine[Any, Any, int]]
    if has_several and way == "topic":
        read = partial(show_configs_of_topics, target, value)
    elif has_several:
        read = partial(compare_brokers, target, () if _ALL_BROKERS in value else value)
    else:
        (owner,) = config_owners_from_field(way, value[0] if way == "broker" else value)
        may_be_key = config_keys != keys and "." in keys[0]
        read = partial(
            reading.show_configs, target, owner, is_documented=is_documented, may_be_key=may_be_key
        )
    require_address(target)
    run_command(lambda: read(config_keys, is_all=is_all, as_json=as_json, as_csv=as_csv))


def _selects_several(values: tuple[str | int, ...]) -> bool:
    return len(values) > 1 or is_pattern(first := str(values[0])) or "," in first


def _choose_owner(whose: Mapping[str, Any], keys: tuple[str, ...]) -> tuple[str, Any, tuple[str, ...]]:
    """Return the option that selects the resources, its value, and the arguments that are configs."""
    selectors = [
        (option, tuple(dict.fromkeys(value)) if isinstance(value, tuple) else value)
        for option, value in whose.items()
        if is_given(value)
    ]
    if keys and not selectors:
        if keys[1:] and (kind := keys[0].removesuffix("s")) in ("topic", "broker", "group"):
            raise click.UsageError(
                f"Did you mean --{kind} {keys[1]}? For a topic named {keys[0]}, use --topic."
            )
        return "topic", keys[:1], keys[1:]
    if len(selectors) != 1:
        raise click.UsageError("Specify exactly one of --topic, --broker, --broker-defaults or --group.")
    if selectors[0] == ("group", ""):
        raise click.UsageError("Specify a group name.")
    return *selectors[0], keys


class _ConfigCommand(ChangeCommand):
    """A config change, which can select its topics with `--match`."""

    def run(self, operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
        if not given["patterns"]:
            super().run(operation, target, given)
            return

        run_matching_change(operation, require_address(target), given)


set_ = _ConfigCommand(
    "set",
    "alter-configs",
    """Set topic, broker or group configs.

    Configs that you omit are unchanged. With --match, ktui lists the topics that match now, and one phrase confirms
    them all, such as 'change 60 topics'.
    """,
    besides=(match_option("Change"),),
)
config.add_command(set_)
delete = _ConfigCommand(
    "delete",
    "alter-configs",
    "Remove overrides and revert to the inherited values.",
    in_place_of={
        "sets": (),
        "deletes": (click.Argument(["deletes"], metavar="KEY...", nargs=-1, required=True),),
    },
    besides=(match_option("Change"),),
)
config.add_command(delete)
