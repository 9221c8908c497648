"""Offers the saved names of the cluster on the command line.

Whoever can join a group chooses its name, so the names have an item type of their own. The scripts of earlier
releases, which would insert them unquoted, ignore that type.
"""

import os

import click
from click.core import ParameterSource
from click.shell_completion import CompletionItem

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.completion import VARIABLE, name_items
from ktui.tui.cli.options import pop_connection_options
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.tui.cli.saved_names import Kind, saved_names
lazy from ktui.tui.cli.target import target_from_options


def complete_names(kind: Kind, context: click.Context, begun: str) -> list[CompletionItem]:
    """Return the saved names that start with `begun`."""
    if (target := _named_cluster(context)) is None:
        return []
    # The user must type these: a leading dash makes an option, except after `--`, and fish never escapes a tilde.
    unsafe = ("-", "~") if os.environ.get(VARIABLE) == "fish_complete" else ("-",)
    names = [
        name
        for name in saved_names(target, kind)
        if name.startswith(begun) and (begun or name[0] not in unsafe)
    ]
    return name_items(names, begun)


def _named_cluster(context: click.Context) -> ConnectionConfig | None:
    """Return the cluster that the command would use, without its credentials."""
    if "profile" not in context.params:
        return None
    given = pop_connection_options(dict(context.find_root().params))
    for name in given:
        if context.get_parameter_source(name) is ParameterSource.COMMANDLINE:
            given[name] = context.params[name]
    if given["server_config"]:  # Reading a broker's file can look up host names.
        return None
    if given["command_config"]:  # The shell has not expanded the word yet.
        given["command_config"] = os.path.expanduser(given["command_config"])  # noqa: PTH111 - never raises
    try:
        with context.scope(cleanup=False):
            return target_from_options(given, reads_secrets=False)
    except ConfigError:
        return None
