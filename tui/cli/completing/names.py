"""Offers the saved names of the cluster on the command line.

Whoever can join a group chooses its name, so the names have an item type of their own. The scripts of earlier
releases, which would insert them unquoted, ignore that type.
"""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING, Final

import click
from click.core import ParameterSource
from click.shell_completion import CompletionItem

from ktui._adapters.common.errors import ConfigError
from ktui._tui.cli.completion import VARIABLE
from ktui._tui.cli.options import pop_connection_options

if TYPE_CHECKING:
    from ktui._adapters.client.connections.config import ConnectionConfig
    from ktui._tui.cli.saved_names import Kind

_ITEM_TYPE: Final = "name"
_TYPED: Final = "_KTUI_TYPED"
"""The variable in which bash passes the word at the cursor, with its quotes."""
_REPLACED: Final = "_KTUI_REPLACED"
"""The variable with the end of that word which bash replaces. It starts after a colon or an open quote."""
_SPECIAL: Final = {"": r"[^\w.,:/@%+=-]", '"': r'["$`\\!]', "'": "'"}
"""The characters that bash would interpret, by the quote that is open."""


def complete_names(kind: Kind, context: click.Context, begun: str) -> list[CompletionItem]:
    """Return the saved names that start with `begun`."""
    from ktui._tui.cli.saved_names import saved_names

    if (target := _named_cluster(context)) is None:
        return []
    # The user must type these: a leading dash makes an option, except after `--`, and fish never escapes a tilde.
    unsafe = ("-", "~") if os.environ.get(VARIABLE) == "fish_complete" else ("-",)
    names = [
        name
        for name in saved_names(target, kind)
        if name.startswith(begun) and (begun or name[0] not in unsafe)
    ]
    return _name_items(names, begun)


def profile_items(names: list[str], begun: str) -> list[CompletionItem]:
    """Return the items for profile names, which the scripts of earlier releases complete too, but without quotes."""
    return _name_items(names, begun) if _TYPED in os.environ else [CompletionItem(name) for name in names]


def _name_items(names: list[str], begun: str) -> list[CompletionItem]:
    if _TYPED in os.environ:
        names = bash_replacements(
            os.environ[_TYPED], os.environ[_REPLACED], [name[len(begun) :] for name in names]
        )
    return [CompletionItem(name, _ITEM_TYPE) for name in names]


def _named_cluster(context: click.Context) -> ConnectionConfig | None:
    """Return the cluster that the command would use, without its credentials."""
    from ktui._tui.cli.target import target_from_options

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


def bash_replacements(typed: str, replaced: str, endings: list[str]) -> list[str]:
    """Return what bash must insert to continue the word with each ending. Unlike zsh and fish, it quotes nothing."""
    if not typed.endswith(replaced):  # The cursor is inside the word.
        return []
    quote, is_escaping = "", False
    for character in typed:
        if is_escaping or (character == "\\" and quote != "'"):
            is_escaping = not is_escaping
        elif character in "'\"" and quote in ("", character):
            quote = "" if quote else character
    start = replaced[:-1] if is_escaping else replaced

    def escape(match: re.Match[str]) -> str:
        # Inside quotes, a backslash cannot escape every character.
        return f"{quote}\\{match[0]}{quote}"

    texts = (f"{start}{re.sub(_SPECIAL[quote], escape, ending)}{quote}" for ending in endings)
    # Readline takes a leading quote for the one that is already open.
    return [quote + text if quote and text.startswith(quote) else text for text in texts]
