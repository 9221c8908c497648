"""Finds every value that a command line gives to an option of which click keeps only the last."""

from collections.abc import Iterator
from copy import copy

import click

from ktui.tui.cli.context_keys import ROOT_ARGUMENTS
lazy from ktui.adapters.common.text_files import STANDARD_INPUT


def given_values(
    ctx: click.Context, args: list[str]
) -> Iterator[tuple[click.Option, set[object], set[object]]]:
    """Yield each single-valued option, with its values before and after the command name."""
    before = {} if ctx.parent is None else _collect(ctx.find_root(), ctx.meta.get(ROOT_ARGUMENTS, []))[0]
    by_flag = {option.opts[0]: values for option, values in before.items()}
    own, rest = _collect(ctx, args)
    if not (rest and isinstance(ctx.command, click.Group)):  # A subcommand accounts for the whole line.
        for option, values in own.items():
            yield option, by_flag.get(option.opts[0], set()), values


def _collect(ctx: click.Context, args: list[str]) -> tuple[dict[click.Option, set[object]], list[str]]:
    """Parse the arguments as if every option were repeatable, and return the values and the remaining words."""
    if (
        args and not ctx.allow_interspersed_args and not args[0].startswith("-")
    ):  # All belong to a subcommand.
        return {}, args
    parameters = [copy(parameter) for parameter in ctx.command.get_params(ctx)]
    options = [
        param
        for param in parameters
        if isinstance(param, click.Option) and not (param.multiple or param.count)
    ]
    for option in options:
        option.multiple = True
    collector = click.Command(ctx.command.name, params=parameters, add_help_option=False)
    values, rest, _ = collector.make_parser(ctx).parse_args(list(args))
    found = ((option, values.get(option.name or "")) for option in options)
    return {option: set(given) if isinstance(given, list) else set() for option, given in found}, rest


def input_file(_: click.Context, __: click.Parameter, name: str | None) -> str | None:
    """Return the path of a file to read, where `-` is standard input. This is a parameter's callback."""
    return STANDARD_INPUT if name == "-" else name
