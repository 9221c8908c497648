"""The implementation of `ktui config set` and `config delete` with `--match`."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import click

from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.operations.alter_config import AlterConfigOperation
from ktui.adapters.changes.operations.alter_configs import AlterConfigs
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import CONFIRMED, is_given, parse_field_values
from ktui.tui.cli.changes.matching import change_matching_topics, parse_patterns
from ktui.tui.cli.context_keys import VALIDATE_ONLY
from ktui.tui.cli.exits import run_command


def run_matching_change(
    operation: Operation[Any], target: ConnectionConfig, given: Mapping[str, Any]
) -> None:
    """Apply the config change in the parsed options to the topics that match."""
    if any(is_given(given[name]) for name in ("topic", "broker", "broker_defaults", "group")):
        raise click.UsageError(
            "--match cannot be combined with --topic, --broker, --broker-defaults or --group."
        )
    patterns = parse_patterns(given["patterns"])
    template = operation.build_change(parse_field_values(operation, {**given, "topic": patterns[:1]}))
    AlterConfigOperation().check(template)

    def build(names: Sequence[str]) -> AlterConfigs:
        return AlterConfigs(
            tuple(replace(template, owner=ConfigOwner.topic(name)) for name in names), patterns
        )

    run_command(
        lambda: change_matching_topics(
            target, patterns, build, confirmed=given[CONFIRMED], validates_only=given[VALIDATE_ONLY]
        )
    )
