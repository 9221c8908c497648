"""The base classes of all commands, which lay out help pages, resolve aliases and report unknown commands."""

import inspect
import re
from collections.abc import Iterable, Mapping
from typing import Any, ClassVar, Final

import click

from ktui.tui.cli.context_keys import COMPLETION_HOOK, FORWARDED_ARG_COUNT
from ktui.tui.cli.exits import print_note, write_error
from ktui.tui.cli.option_values import given_values
lazy from ktui.tui.cli.examples import example_lines
lazy from ktui.tui.cli.guesses.errors import extra_arguments_error
lazy from ktui.tui.cli.kafka_flags import translate_kafka_flags
lazy from ktui.tui.cli.option_help import help_record
lazy from ktui.tui.cli.suggestions import unknown_command_message
lazy from ktui.tui.cli.topic_arguments import check_topic_arguments

CONNECTION_FLAGS: Final = (
    "--bootstrap-server", "--command-config", "--server-config", "--profile", "--via", "--bootstrap-controller",
    "--controller-command-config", "--zookeeper", "--zk-config", "--live-log", "--timeout", "--expect-cluster-id",
    "--configs-from-brokers",
    "--read-only", "--allow-writes",
)  # fmt: skip
LOG_FLAGS: Final = ("--log-file", "--log-level")
_FLAG: Final = re.compile(r"--[^=]*|-[a-zA-Z]")


def command_summary(command: click.Command) -> str:
    """Return the first paragraph of the command's help on one line, without its final period."""
    first, _, _ = inspect.cleandoc(command.help or "").partition("\n\n")
    return " ".join(first.split()).removesuffix(".")


def command_path(context: click.Context) -> str:
    """Return the documented name of the context's command, such as `topic list`; empty for `ktui` itself."""
    if context.parent is None:
        return ""
    return f"{command_path(context.parent)} {context.command.name}".lstrip()


def write_section(formatter: click.HelpFormatter, title: str, rows: Iterable[tuple[str, str] | None]) -> None:
    """Write a two-column section, unless it would be empty."""
    if present := [row for row in rows if row is not None]:
        with formatter.section(title):
            formatter.write_dl(present)


class CliCommand(click.Command):
    """A command whose help lists its own options, then the usual connection options, then examples."""

    sections: ClassVar[Mapping[str, tuple[str, ...]]] = {
        "Connection options": ("--bootstrap-server", "--command-config", "--profile")
    }
    """The shared options that the help shows, by heading. `ktui help connection` has the others."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if add_completions := ctx.meta.get(COMPLETION_HOOK):
            add_completions(ctx)
        forwarded = 0 if isinstance(self, click.Group) else ctx.meta.get(FORWARDED_ARG_COUNT, 0)
        words = args[forwarded:]
        typed = self.native_args(ctx, words)
        takes_extra = ctx.allow_extra_args
        ctx.allow_extra_args = True  # Click's error would not say what to do.
        rest = super().parse_args(ctx, self.native_args(ctx, args))
        if not ctx.resilient_parsing:
            if rest and not takes_extra:
                raise extra_arguments_error(ctx, command_path(ctx), rest)
            self._check_repeats(ctx, typed)
            self._check_words(ctx, words)
            if any(
                "TOPIC" in (param.metavar or "") and ctx.params.get(param.name or "") for param in self.params
            ):
                check_topic_arguments(ctx, command_path(ctx))
        return rest

    def _check_words(self, ctx: click.Context, args: list[str]) -> None:
        """Raise UsageError if the order of the words shows a mistake. By default, any order is accepted."""

    def _check_repeats(self, ctx: click.Context, args: list[str]) -> None:
        """Warn about each option that lost a value. The values are omitted, because a URL may contain a password."""
        for option, before, after in given_values(ctx, args):
            if len(before | after) > 1:
                names = "/".join((*option.opts, *option.secondary_opts))
                print_note(f"{names} was specified more than once. Only the last value is used.")

    def native_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Return the arguments with the flags of other tools translated. Raises UsageError."""
        if ctx.resilient_parsing or ctx.ignore_unknown_options or not args:
            return args
        if not ctx.allow_interspersed_args and not args[0].startswith("-"):  # All belong to a subcommand.
            return args
        known = {flag for param in self.get_params(ctx) for flag in (*param.opts, *param.secondary_opts)}
        if all(match[0] in known for word in args if (match := _FLAG.match(word))):
            return args

        return translate_kafka_flags(ctx, command_path(ctx), args)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        options = [param for param in self.get_params(ctx) if isinstance(param, click.Option)]
        by_flag = {flag: option for option in options for flag in option.opts}
        shown = {flag for flags in self.sections.values() for flag in flags}
        omitted = {*CONNECTION_FLAGS, *LOG_FLAGS}.intersection(by_flag) - shown
        own = (option for option in options if (shown | omitted).isdisjoint(option.opts))
        write_section(formatter, "Options", (help_record(option, ctx) for option in own))
        for title, flags in self.sections.items():
            write_section(
                formatter, title, (help_record(by_flag[flag], ctx) for flag in flags if flag in by_flag)
            )
        if omitted:
            kinds = "logging" if omitted.issubset(LOG_FLAGS) else "more connection and logging"
            formatter.write(f"\nRun 'ktui help connection' for {kinds} options.\n")

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Examples"):
            # Not wrapped, so that each example can be copied.
            for line in example_lines(command_path(ctx)):
                formatter.write(f"  {line}".rstrip() + "\n")
        super().format_epilog(ctx, formatter)


class CommandGroup(CliCommand, click.Group):
    """A command with subcommands."""

    command_class = CliCommand

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.aliases: dict[str, str] = {}
        """A map from each alias to the documented name of its subcommand."""

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        return super().get_command(ctx, self.aliases.get(cmd_name, cmd_name))

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if not args and self.no_args_is_help and not ctx.resilient_parsing:
            write_error(f"{ctx.get_help()}\n")  # As a usage error it would be squeezed onto one line.
            ctx.exit(2)
        return super().parse_args(ctx, args)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        name = args[0]
        if not ctx.resilient_parsing and not name.startswith("-") and self.get_command(ctx, name) is None:
            names = {**{known: known for known in self.list_commands(ctx)}, **self.aliases}
            raise click.UsageError(unknown_command_message(name, names, ctx.command_path), ctx)
        return super().resolve_command(ctx, args)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        self.format_commands(ctx, formatter)
        super().format_options(ctx, formatter)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        write_section(
            formatter,
            "Commands",
            ((name, command_summary(command)) for name, command in self.commands.items()),
        )
