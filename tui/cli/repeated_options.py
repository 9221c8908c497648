"""Rejects a single-valued option that was given twice, where click would silently keep the last value."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from copy import copy
from typing import Any, Final

import click

from ktui.tui.cli.context_keys import DRY_RUN, VALIDATE_ONLY
from ktui.tui.cli.help_pages import CliCommand

ROOT_ARGUMENTS: Final = "ktui.root_arguments"
"""The key in `Context.meta` under which the root command keeps the whole command line."""
FORWARDED_ARG_COUNT: Final = "ktui.handed_on_count"
"""The key in `Context.meta` for the number of arguments that the root command prepended to a command's own."""
_PREVIEW_FLAGS: Final = {"--dry-run": DRY_RUN, "--validate-only": VALIDATE_ONLY}
_REPEATABLE_FLAGS: Final = frozenset({
    "--timeout", "--log-file", "--log-level", "--command-config", "--controller-command-config", "--zk-config",
    "--confirm", "--wait", "--rate", "--max-record-size",
})  # fmt: skip
"""The options that select neither a cluster nor a change, so a later value may override one from a shell alias."""


class StrictCommand(CliCommand):
    """A command that rejects conflicting repeats of an option, because dropping a value would be dangerous.

    An option after the command name still overrides the same option before it, which is how aliases set
    defaults.
    """

    def __init__(self, *args: Any, strict_options: Collection[str] | None = None, **kwargs: Any) -> None:
        """Refuse repeats of `strict_options`; by default, of every option that selects a cluster or a change."""
        super().__init__(*args, **kwargs)
        self._strict_options = strict_options

    def is_strict(self, ctx: click.Context) -> bool:
        """Return whether repeats are refused with these parameters; commands that only read may allow them."""
        del ctx
        return True

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        typed = self.native_args(ctx, args[ctx.meta.get(FORWARDED_ARG_COUNT, 0) :])
        preview_flags = [flag for flag in _PREVIEW_FLAGS if flag in args]  # The parser consumes the list.
        rest = super().parse_args(ctx, args)
        if ctx.resilient_parsing:
            return rest
        if lost := [flag for flag in preview_flags if ctx.params.get(_PREVIEW_FLAGS[flag]) is False]:
            # In `--key $UNSET --dry-run`, click takes the flag as the key, and the change would be applied.
            raise click.UsageError(
                f"{lost[0]} was read as a value, so nothing was changed. Check that the option before it has a "
                "value, and that it does not follow '--'.",
                ctx,
            )
        if self.is_strict(ctx):
            self._reject_repeats(ctx, typed)
        return rest

    def _reject_repeats(self, ctx: click.Context, args: list[str]) -> None:
        """Raise UsageError if an option was given with different values.

        The error omits the values, because a URL may contain a password.
        """
        before = dict(_option_values(ctx.find_root(), ctx.meta.get(ROOT_ARGUMENTS, [])))
        for names, values in _option_values(ctx, args):
            is_checked = self._strict_options is None or any(name in self._strict_options for name in names)
            if is_checked and len(values or before.get(names, ())) > 1:
                raise click.UsageError(
                    f"{'/'.join(names)} was specified more than once with different values, but "
                    "accepts only one. Specify it once, or run the command once for each value.",
                    ctx,
                )


def _option_values(ctx: click.Context, args: list[str]) -> Iterator[tuple[tuple[str, ...], set[str]]]:
    """Yield the names of each single-valued option, and all values that `args` has for it."""
    parameters = [copy(parameter) for parameter in ctx.command.get_params(ctx)]
    options = [
        param
        for param in parameters
        if isinstance(param, click.Option)
        and not (param.is_flag or param.multiple)
        and _REPEATABLE_FLAGS.isdisjoint(param.opts)
    ]
    for option in options:
        option.multiple = True
    collector = click.Command(ctx.command.name, params=parameters, add_help_option=False)
    values, _, _ = collector.make_parser(ctx).parse_args(list(args))
    for option in options:
        found = values.get(option.name or "")
        yield tuple(option.opts), set(found) if isinstance(found, list) else set()
