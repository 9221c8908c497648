"""Gives the parameters that are plain strings a type that tells the shell what to complete."""

import re
from collections.abc import Callable, Iterable
from functools import partial
from typing import Final

import click
from click.core import ParameterSource
from click.shell_completion import CompletionItem

from ktui.tui.cli.completing.names import complete_names
from ktui.tui.cli.help_pages import command_path
from ktui.tui.cli.screens import SCREENS
lazy from ktui.adapters.acls.quota_limits import LIMITS
lazy from ktui.adapters.changes.users.credentials import MECHANISMS
lazy from ktui.adapters.client.protocol.acl_operation import AclOperation
lazy from ktui.adapters.records.partitioning.partitioners import PARTITIONERS
lazy from ktui.adapters.sandbox.releases import VERSIONS
lazy from ktui.adapters.upgrades.levels import LEVELS

type _Completer = Callable[[click.Context, str], list[CompletionItem]]


def _releases() -> Iterable[object]:
    return LEVELS


_FIXED: Final[dict[str, Callable[[], Iterable[object]]]] = {
    "--operation": lambda: [*AclOperation, "All"],
    "--partitioner": lambda: PARTITIONERS,
    "--mechanism": lambda: MECHANISMS,
    "--quota": lambda: [each.option_name for each in LIMITS],
    "--kafka-version": lambda: VERSIONS,
    "--release-version": _releases,
    "upgrade check --to": _releases,
    "tail --from": lambda: ("earliest", "latest"),
    "sandbox upgrade version": lambda: VERSIONS,
}
"""The values that a parameter's own parser checks, by flag or by command and flag. They are imported on demand."""
_NOT_EXISTING: Final = frozenset({"--confirm", "topic create names", "topic restore --as"})
"""The parameters whose topic is new, or must be typed to confirm a change."""


class _Completed(click.ParamType):  # type: ignore[type-arg]
    """A string that a function completes."""

    name = "text"

    def __init__(self, complete: _Completer) -> None:
        self._complete = complete

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem]:
        return self._complete(ctx, incomplete)


def add_completions(context: click.Context) -> None:
    """Replace the types of the command's parameters. Outside completion, ktui's own errors explain a bad value."""
    path = command_path(context)
    for parameter in context.command.get_params(context):
        keys = [parameter.opts[0], f"{path} {parameter.opts[0]}"]
        if keys[0] == "--screen" and not path:  # Without the synonyms.
            parameter.type = click.Choice(SCREENS)
        elif parameter.type is not click.STRING or not _NOT_EXISTING.isdisjoint(keys):
            continue
        elif kinds := re.findall(r"\b(?:FILE|DIR)\b", parameter.metavar or ""):
            parameter.type = click.Path(file_okay="FILE" in kinds, readable=False)
        elif values := next(filter(None, map(_FIXED.get, keys)), None):
            parameter.type = _Completed(partial(_complete_fixed, values))
        elif complete := _name_completer(path, parameter.metavar or ""):
            parameter.type = _Completed(complete)


def _complete_fixed(
    values: Callable[[], Iterable[object]], _: click.Context, begun: str
) -> list[CompletionItem]:
    return [CompletionItem(each) for each in map(str, values()) if each.lower().startswith(begun.lower())]


def _name_completer(path: str, metavar: str) -> _Completer | None:
    placeholder = metavar.lstrip("[")
    if placeholder.startswith(("TOPIC", "PATTERN")) and "=" not in placeholder:
        return partial(complete_names, "topics")
    if placeholder.startswith("GROUP"):
        return partial(complete_names, "groups")
    return _complete_config_owner if (path, placeholder) == ("config get", "KEY]...") else None


def _complete_config_owner(context: click.Context, begun: str) -> list[CompletionItem]:
    """Complete the first argument of `config get`, which is a topic if no option names a resource."""
    sources = map(context.get_parameter_source, ("topic", "broker", "broker_defaults", "group"))
    is_named = context.params["keys"] or ParameterSource.COMMANDLINE in sources
    return [] if is_named else complete_names("topics", context, begun)
