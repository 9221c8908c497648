"""Refuse an option that was given twice where only one value can count: click would silently keep the last one."""

from __future__ import annotations

from collections.abc import Iterator
from copy import copy
from typing import Final

import click

ROOT_ARGUMENTS: Final = "ktui.root_arguments"
"""The key in `Context.meta` under which the root command keeps the whole command line."""
_HARMLESS: Final = frozenset({"--timeout", "--log-file", "--log-level"})
"""These select neither a cluster nor a change, so a later value may override that of an alias."""


class StrictCommand(click.Command):
    """A command for which a dropped value would be dangerous. Options before the command's name count too."""

    def is_strict(self, ctx: click.Context) -> bool:
        """Return whether repeats are refused with these parameters; commands that only read may allow them."""
        del ctx
        return True

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        typed = list(args)  # The parser consumes its list.
        rest = super().parse_args(ctx, args)
        if not ctx.resilient_parsing and self.is_strict(ctx):
            _refuse_repeats(ctx, typed)
        return rest


def _refuse_repeats(ctx: click.Context, args: list[str]) -> None:
    """Raise UsageError for conflicting values. They are not shown, because a URL may hold a password."""
    before = (
        dict(_typed_values(ctx.find_root(), ctx.meta[ROOT_ARGUMENTS])) if ROOT_ARGUMENTS in ctx.meta else {}
    )
    for names, values in _typed_values(ctx, args):
        if len(values | before.get(names, set())) > 1:
            raise click.UsageError(
                f"{'/'.join(names)} was given more than once with different values, but it takes only one. "
                "Give it once, or run the command once for each value.",
                ctx,
            )


def _typed_values(ctx: click.Context, args: list[str]) -> Iterator[tuple[tuple[str, ...], set[str]]]:
    """Yield the names of each single-valued option, and all values that `args` has for it."""
    parameters = [copy(parameter) for parameter in ctx.command.get_params(ctx)]
    options = [
        one
        for one in parameters
        if isinstance(one, click.Option)
        and not (one.is_flag or one.multiple)
        and _HARMLESS.isdisjoint(one.opts)
    ]
    for option in options:
        option.multiple = True
    collector = click.Command(ctx.command.name, params=parameters, add_help_option=False)
    values, _, _ = collector.make_parser(ctx).parse_args(list(args))
    for option in options:
        found = values.get(option.name or "")
        yield tuple(option.opts), set(found) if isinstance(found, list) else set()
