"""Rejects a single-valued option that was given twice, where click would silently keep the last value."""

from collections.abc import Collection
from typing import Any, Final

import click

from ktui.tui.cli.context_keys import DRY_RUN, VALIDATE_ONLY
from ktui.tui.cli.context_keys import FORWARDED_ARG_COUNT as FORWARDED_ARG_COUNT
from ktui.tui.cli.context_keys import ROOT_ARGUMENTS as ROOT_ARGUMENTS
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.option_values import given_values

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
        return rest

    def _check_repeats(self, ctx: click.Context, args: list[str]) -> None:
        """Raise UsageError if a strict option was given with different values, and warn about the others."""
        for option, before, after in given_values(ctx, args) if self.is_strict(ctx) else ():
            if option.is_flag or not _REPEATABLE_FLAGS.isdisjoint(option.opts):
                continue
            is_checked = self._strict_options is None or any(
                name in self._strict_options for name in option.opts
            )
            if is_checked and len(after or before) > 1:
                raise click.UsageError(
                    f"{'/'.join(option.opts)} was specified more than once with different values, but "
                    "accepts only one. Specify it once, or run the command once for each value.",
                    ctx,
                )
        super()._check_repeats(ctx, args)
