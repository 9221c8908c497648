"""No command silently drops a value of a repeated option."""

from collections.abc import Iterator, Sequence
from typing import Final

import click
import pytest

from ktui.tui.cli.root import command_line

NOT_STRICT: Final = {
    "status", "events", "completion", "doctor", "tail", "watch", "record", "replay", "demo", "serve",
    "topic describe", "topic list", "topic producers", "config get", "dlq causes", "schema check", "schema diff",
    "schema list", "schema show", "group describe", "group history", "group list", "group why", "connector describe",
    "connector list", "connector offsets", "connector validate", "acl check", "acl list", "user list", "quota list",
    "sandbox status", "broker safe-to-stop", "broker list", "broker describe", "partition list", "profile list", "help",
    "transaction list", "topic keys", "topic review", "topic traffic", "topic backup", "broker why", "topic diff",
    "topic export",
}  # fmt: skip
"""Commands that change no cluster. Every other one is tested, so a new command has to be strict or be listed."""
MAKES_IT_A_CHANGE: Final = {
    "partition reassignments": ["--clear-throttle"],
    "schema compatibility": ["--set", "NONE"],
}
MAY_BE_OVERRIDDEN: Final = {
    "--timeout", "--log-file", "--log-level", "--command-config", "--controller-command-config", "--zk-config",
    "--confirm", "--wait", "--rate", "--max-record-size",
}  # fmt: skip


def commands(group: click.Group, *path: str) -> Iterator[tuple[str, click.Command]]:
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        assert command is not None
        if isinstance(command, click.Group):
            yield from commands(command, *path, name)
        else:
            yield " ".join((*path, name)), command


def parse(words: Sequence[str]) -> click.Context:
    """Parse a whole command line without running it."""
    context = command_line().make_context("ktui", list(words))
    rest = list(words[next(place for place, word in enumerate(words) if word in TOP_LEVEL) :])
    while isinstance(group := context.command, click.Group):
        name, command, rest = group.resolve_command(context, rest)
        assert command is not None
        context = command.make_context(name, list(rest), parent=context)
    return context


def two_values(parameter: click.Parameter) -> Sequence[str]:
    return parameter.type.choices[:2] if isinstance(parameter.type, click.Choice) else ("1", "2")


COMMANDS: Final = dict(commands(command_line()))
TOP_LEVEL: Final = {name.split()[0] for name in COMMANDS}


def test_allowlist_for_repeated_options_contains_only_existing_commands() -> None:
    assert COMMANDS.keys() >= NOT_STRICT


@pytest.mark.parametrize("name", sorted(COMMANDS.keys() - NOT_STRICT))
def test_change_commands_reject_a_repeated_option_unless_it_takes_multiple_values(name: str) -> None:
    parameters = COMMANDS[name].get_params(click.Context(COMMANDS[name]))
    words = [*name.split(), *MAKES_IT_A_CHANGE.get(name, ())]
    for needed in (one for one in parameters if one.required):
        words += [*(needed.opts[:1] if isinstance(needed, click.Option) else ()), two_values(needed)[0]]
    options = [one for one in parameters if isinstance(one, click.Option) and not one.is_flag]
    assert options
    for option in (one for one in options if MAY_BE_OVERRIDDEN.isdisjoint(one.opts)):
        first, second = two_values(option)
        repeated = [*words, option.opts[0], first, option.opts[-1], second]
        if option.multiple:
            assert parse(repeated).params[option.name or ""][-2:] == (first, second)
        else:
            with pytest.raises(click.UsageError, match=f"{option.opts[-1]} was specified more than once"):
                parse(repeated)


@pytest.mark.parametrize(
    "line",
    [
        "-p prod --profile=staging topic create orders",
        "-ba:1 -bb:1 produce orders",
        "--kafka-connect http://a --kafka-connect http://b connector pause sink",
        "--schema-registry http://a schema delete orders --schema-registry http://a --schema-registry http://b",
        "-p prod topic create orders -p prod -p staging",
        "broker may-stop --rack a --rack b",
    ],
)
def test_option_repeated_with_conflicting_values_is_refused(line: str) -> None:
    with pytest.raises(click.UsageError, match="was specified more than once"):
        parse(line.split())


@pytest.mark.parametrize(
    "line",
    [
        "-p prod topic create orders --profile prod",
        "topic create orders --timeout 5 --timeout 9 --validate-only --validate-only",
        "produce orders --key --key --partition 1",
        "-p prod topic list -p staging",
        "partition reassignments -p prod -p staging",
        "schema compatibility -p prod -p staging",
        "-p prod topic create orders -p staging",
        "-b a:1 -b b:1 topic create orders -b c:1",
        "--schema-registry http://a schema delete orders --schema-registry http://b",
        "topic create orders -c reader.properties -c admin.properties",
        "dlq send-back orders-dlt --rate 5 --rate 9 --wait 5 --wait 9",
        "broker may-stop 1 --wait 5 --wait 9 --margin 0 --margin 1 -b a:1 -b b:1",
    ],
)
def test_repeated_option_is_accepted_in_harmless_cases_such_as_identical_values(line: str) -> None:
    assert not isinstance(parse(line.split()).command, click.Group)


def conflicting_uses(option: click.Option) -> list[str]:
    """Return the words that give an option two different values, or none for a plain flag."""
    if option.is_flag:
        return [option.opts[0], option.secondary_opts[0]] if option.secondary_opts else []
    first, second = two_values(option)
    return [option.opts[0], first, option.opts[-1], second]


@pytest.mark.parametrize("name", ["", *sorted(COMMANDS)])
def test_every_repeated_option_is_combined_refused_or_reported(
    name: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    # Without validation, the same two values suit every option.
    monkeypatch.setattr(click.Parameter, "process_value", lambda self, context, value: value)
    command = COMMANDS.get(name) or command_line()
    for option in command.get_params(click.Context(command)):
        if not isinstance(option, click.Option) or option.multiple or not (words := conflicting_uses(option)):
            continue
        try:
            command.make_context(name, words)
            report = capsys.readouterr().err
        except click.UsageError as error:
            report = error.message
        assert (option.opts[-1] in report, report.count("more than once")) == (True, 1), option.opts


@pytest.mark.parametrize(
    ("line", "notes"),
    [
        ("-p a topic list -p b", 1),
        ("-p a -p b topic list", 1),
        ("--schema-registry http://a tail t --schema-registry http://b", 1),
        ("tail t --from-beginning --from -5", 1),
        ("--schema-registry http://a -p a tail t -p a --json --json --key a --key b", 0),
    ],
)
def test_only_a_lost_value_is_reported_and_only_once(
    line: str, notes: int, capsys: pytest.CaptureFixture[str]
) -> None:
    parse(line.split())
    assert capsys.readouterr().err.count("more than once") == notes
