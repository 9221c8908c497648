"""Formats a change as a shell command for ktui or for Kafka's own tools."""

import shlex
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from ktui.adapters.changes.config_units import with_needed_unit
from ktui.adapters.changes.topic_spec import CreateTopic, format_assignment
from ktui.adapters.client.connections.cluster_options import options_for_changes
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import SuggestedCommand, unbroken


def format_ktui_command(words: Sequence[str], target: ConnectionConfig) -> str:
    """Return a shell-quoted `ktui` command with these arguments and the options that connect to the same cluster."""
    return SuggestedCommand(words).render(options_for_changes(target))


def with_confirmation(words: Sequence[str], text: str) -> tuple[str, ...]:
    """Return the arguments of a command with `--confirm TEXT` in place of any other confirmation."""
    stale = {at + step for at, word in enumerate(words) if _is_confirm_option(word) for step in (0, 1)}
    return (*(word for at, word in enumerate(words) if at not in stale), "--confirm", text)


def _is_confirm_option(word: str) -> bool:
    return word == "--confirm" and not isinstance(word, Positional)


def format_kafka_command(words: Sequence[str], target: ConnectionConfig) -> str:
    """Return a shell-quoted command for the Kafka tool named by `words[0]`, with the connection options added."""
    servers = ",".join(str(address) for address in target.bootstrap_servers) or "HOST:PORT"
    connection = ["--bootstrap-server", servers]
    if target.command_config:
        connection += ["--command-config", target.command_config]
    return unbroken(shlex.join([words[0], *connection, *words[1:]]))


def create_topic_args(change: CreateTopic) -> tuple[str, ...]:
    """Return the arguments of the `ktui topic create` command for a topic."""
    configs = {key: with_needed_unit(key, value) for key, value in change.configs.items()}
    return ("topic", "create", Positional(change.name), *topic_spec_args(replace(change, configs=configs)))


def format_create_command(change: CreateTopic, target: ConnectionConfig) -> str:
    """Return the full `ktui topic create` command for a topic, including the connection options."""
    return format_ktui_command(create_topic_args(change), target)


def format_restore_command(backup: Path, target: ConnectionConfig) -> str:
    """Return the command that plans the restore of a topic and its groups, including the connection options."""
    return format_ktui_command(("topic", "restore", str(backup), "--all-groups"), target)


def format_rollback_command(file: Path, target: ConnectionConfig, options: tuple[str, ...] = ()) -> str:
    """Return the command that plans a reassignment from a rollback file, including the connection options.

    It omits `--execute`, so that the plan can be reviewed first.
    """
    words = ("partition", "reassign", *options, "--reassignment-json-file", str(file))
    return format_ktui_command(words, target)


def topic_spec_args(change: CreateTopic) -> list[str]:
    """Return the options for a new topic's partitions, replicas and configs, which ktui and kafka-topics share."""
    args: list[str] = []
    if change.assignment is not None:
        args += ["--replica-assignment", format_assignment(change.assignment)]
    if change.partitions is not None:
        args += ["--partitions", str(change.partitions)]
    if change.replication_factor is not None:
        args += ["--replication-factor", str(change.replication_factor)]
    for name, value in change.configs.items():
        args += ["--config", f"{name}={value}"]
    return args
