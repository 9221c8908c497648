"""Translates the flags of Kafka's tools, kcat, rpk and kubectl into ktui's, or names the equivalent in an error.

A flag is translated only if the command has no option of that name, and never into an option that lifts a
safeguard. This module is imported only when a command sees a flag that is not its own.
"""

import re
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple

import click

from ktui.tui.cli.guesses.flags import ALIASES, IMPLIED, SHORT_FLAGS, general_hint
from ktui.tui.cli.kafka_hints import equivalent_hint


class _Token(NamedTuple):
    """An option with its value, or a positional argument if `flag` is empty."""

    flag: str
    value: str | None = None


class _Rule(NamedTuple):
    """The translation of one flag. `translate` raises ValueError if the value has no equivalent."""

    translate: Callable[[str], Sequence[_Token]]
    takes_value: bool = True


_TOPIC_NAME: Final = re.compile(r"[a-zA-Z0-9._-]+")
_ENDS: Final = {
    **dict.fromkeys(("earliest", "beginning", "start", "oldest"), "earliest"),
    **dict.fromkeys(("latest", "end", "newest"), "latest"),
}
_CONFIG_PAIR: Final = re.compile(r"([^,=\[\]]+)=(?:\[([^\[\]]*)\]|([^,\[\]]*))(?:,|\Z)")


def _literal_topic(name: str) -> list[_Token]:
    """Translate a topic name. Patterns are refused, because Kafka's tools and ktui would match different topics."""
    if not _TOPIC_NAME.fullmatch(name):
        raise ValueError(
            f"{name!r} is not a topic name. This option takes one literal name, not a regular expression or a list"
        )
    return [_Token("", name)]


def _start_offset(offset: str) -> list[_Token]:
    """Translate the console consumer's `--offset`."""
    if offset.lower() in _ENDS:
        return [_Token("--from", _ENDS[offset.lower()])]
    if not offset.isdecimal():
        raise ValueError(
            "expected an offset, earliest or latest. Use --from -N for the last N records of each partition, or "
            "--from TIME"
        )
    return [_Token("--from", f"+{offset}")]


def _output_format(name: str, options: Container[str]) -> list[_Token]:
    """Translate `--output FORMAT`."""
    formats = [each for each in ("json", "csv") if f"--{each}" in options]
    if name.lower() not in (*formats, "table", "text", "wide"):
        fields = ", and --fields to select columns" if "--fields" in options else ""
        raise ValueError(
            f"not a format of this command. Use {' or '.join(f'--{each}' for each in formats)}{fields}"
        )
    return [_Token(f"--{name.lower()}")] if name.lower() in formats else []


def _offset_or_format(value: str) -> list[_Token]:
    """Translate the `-o` of `tail`, which is an offset in kcat and rpk, and a format in kubectl."""
    if value in ("json", "csv"):
        return [_Token(f"--{value}")]
    return [_Token("--from", value)] if re.fullmatch(r"-\d+", value) else _start_offset(value)


def _reset_target(position: str) -> list[_Token]:
    """Translate rpk's `--to`."""
    if position.lower() not in _ENDS:
        raise ValueError("use --to-earliest, --to-latest, --to-time TIME or --to-offset N")
    return [_Token(f"--to-{_ENDS[position.lower()]}")]


def _brokers(value: str, *, takes_id: bool = False) -> list[_Token]:
    """Translate `--brokers` and `--broker`, which other tools use both for addresses and for IDs."""
    if not re.fullmatch(r"[\d,]+", value):
        return [_Token("--bootstrap-server", value)]
    if not takes_id:
        raise ValueError(
            "here, brokers are given as -b HOST:PORT. The command's help has its options for IDs"
        )
    return [_Token("", each) for each in value.split(",")]


def _config_pairs(text: str) -> list[_Token]:
    """Translate `k1=v1,k2=[v2,v3]` into one argument per config. The error omits the text, which may hold secrets."""
    tokens: list[_Token] = []
    position = 0
    while position < len(text) or not tokens:
        pair = _CONFIG_PAIR.match(text, position)
        if pair is None:
            raise ValueError("expected KEY=VALUE,KEY=[VALUE,VALUE]")
        tokens.append(_Token("", f"{pair[1].strip()}={(pair[2] or pair[3] or '').strip()}"))
        position = pair.end()
    return tokens


def _election_type(kind: str) -> list[_Token]:
    """Translate the election type. A preferred election is the default."""
    if kind.lower() not in ("preferred", "unclean"):
        raise ValueError("expected 'preferred' or 'unclean'")
    return [_Token("--unclean")] if kind.lower() == "unclean" else []


def _renamed(flag: str) -> _Rule:
    """Return the rule for an option that ktui has under another name."""
    return _Rule(lambda value: [_Token(flag, value)])


def _switch(flag: str) -> _Rule:
    """Return the rule for an option without a value that ktui has under another name."""
    return _Rule(lambda _: [_Token(flag)], takes_value=False)


_ARGUMENT: Final = _renamed("")
_IMPLIED: Final = _Rule(lambda _: [], takes_value=False)
_RULES: Final[Mapping[str, Mapping[str, _Rule]]] = {
    "tail": {
        "--from-beginning": _Rule(lambda _: [_Token("--from", "earliest")], takes_value=False),
        "--offset": _Rule(_start_offset),
        "-o": _Rule(_offset_or_format),
        "--partitions": _renamed("--partition"),
        "--watch": _switch("--follow"),
    },
    "topic create": {"--replicas": _renamed("--replication-factor"), "--topic-config": _renamed("--config")},
    "profile list": dict.fromkeys(
        ("-b", "--bootstrap-server", "-c", "--command-config", "-p", "--profile"), _Rule(lambda _: [])
    ),
    "group reset": {
        "--reset-offsets": _IMPLIED,
        "--all-topics": _IMPLIED,
        "--to-datetime": _renamed("--to-time"),
        "--to": _Rule(_reset_target),
    },
    "config get": {"--describe": _IMPLIED},
    "config set": {"--alter": _IMPLIED, "--add-config": _Rule(_config_pairs)},
    "config delete": {
        "--alter": _IMPLIED,
        "--delete-config": _Rule(lambda keys: [_Token("", key.strip()) for key in keys.split(",")]),
    },
    "partition elect": {"--election-type": _Rule(_election_type)},
    "acl create": {"--add": _IMPLIED},
    "acl delete": {"--remove": _IMPLIED},
}
"""The flags that are specific to a command."""
_ACTIONS: Final = frozenset({"list", "describe", "create", "alter", "delete", "delete-offsets"})
"""The subcommands that Kafka's tools select with a flag of the same name."""
_ENTITY_OPTIONS: Final = {
    "topics": "--topic", "brokers": "--broker", "users": "--user", "clients": "--client", "ips": "--ip",
    "groups": "--group",
}  # fmt: skip
_ENTITY_RULES: Final = {
    "--entity-type": _renamed("--entity-type"),
    "--entity-name": _renamed("--entity-name"),
    "--entity-default": _Rule(lambda _: [_Token("--entity-name")], takes_value=False),
}
"""The rules that collect the entity flags of kafka-configs, which `_resolve_entities` then combines."""


def translate_kafka_flags(context: click.Context, path: str, args: Sequence[str]) -> list[str]:
    """Return the arguments with the flags of other tools replaced. Other unknown flags are left to click.

    `path` names the context's command, such as `topic list`. Raises UsageError for a flag or value that is not
    accepted but has a known equivalent.
    """
    options = {
        flag: option
        for option in context.command.get_params(context)
        if isinstance(option, click.Option)
        for flag in (*option.opts, *option.secondary_opts)
    }
    rules = _rules_for(context, path, options)
    remaining = list(reversed(args))
    tokens = list[_Token]()
    while remaining and remaining[-1] != "--":
        word = remaining.pop()
        flag = word.partition("=")[0] if word.startswith("--") else word[:2]
        if word == "-" or not word.startswith("-"):
            if not context.allow_interspersed_args:  # The rest belongs to a subcommand.
                return [*_format_tokens(tokens), word, *reversed(remaining)]
            tokens.append(_Token("", word))
        elif flag in options:
            has_next = _needs_next_word(word, options) and not _omits_value(options.get(word), remaining)
            if has_next and not remaining:
                raise click.UsageError(f"Option '{word}' requires an argument.", context)
            tokens.append(_Token(word, remaining.pop() if has_next else None))
        elif rule := _find_rule(context, path, flag, rules, options, args):
            is_attached = word != flag and not word.startswith("--")  # -ojson
            word = f"{flag}={word[2:].removeprefix('=')}" if is_attached else word
            tokens += _apply_rule(context, rule, word, remaining, options)
        else:
            tokens.append(_Token(word))
    tokens += (_Token("", word) for word in reversed(remaining[:-1]))
    return _format_tokens(
        list(_resolve_entities(context, tokens, options)) if "--entity-type" in rules else tokens
    )


def _find_rule(
    context: click.Context,
    path: str,
    flag: str,
    rules: Mapping[str, _Rule],
    options: Container[str],
    args: Sequence[str],
) -> _Rule | None:
    """Return the rule for a flag that is not the command's own, if any. Raises UsageError if it has a hint instead."""
    long = flag if flag in rules else SHORT_FLAGS.get(flag, flag)
    hints = [equivalent_hint(context.command, path, each, args) for each in (flag, long)]
    if long not in rules:
        hints.append(general_hint(path, long, options))
    for hint in filter(None, hints):
        raise click.UsageError(f"No such option '{flag}'. {hint}", context)
    return rules.get(long)


def _rules_for(context: click.Context, path: str, options: Mapping[str, click.Option]) -> dict[str, _Rule]:
    """Return the rules for the context's command, by flag."""
    command = context.command
    rules = dict.fromkeys(IMPLIED.get(path, ()), _IMPLIED)
    for alias, meant in (*ALIASES.items(), *((flag, (flag,)) for flag in SHORT_FLAGS.values())):
        if flag := next((each for each in meant if each in options), None):
            rules[alias] = _switch(flag) if options[flag].is_flag else _renamed(flag)
    if "--dry-run" in options:  # One letter must not extend a change to everything.
        rules.pop("--all", None)
    if "--bootstrap-server" in options:
        rules |= dict.fromkeys(("--brokers", "--broker"), _Rule(_brokers))
    if "--json" in options and path != "produce":  # There, --json is the format of the input.
        rules |= dict.fromkeys(("--output", "--format"), _Rule(partial(_output_format, options=options)))
    rules |= _argument_rules(
        path, [each for each in command.get_params(context) if isinstance(each, click.Argument)]
    )
    if command.name in _ACTIONS:
        rules[f"--{command.name}"] = _IMPLIED
    if "--broker-defaults" in options or "--user-defaults" in options:
        rules |= _ENTITY_RULES
    return rules | dict(_RULES.get(path, {}))


def _argument_rules(path: str, arguments: Sequence[click.Argument]) -> dict[str, _Rule]:
    """Return the rules for the options that other tools have in place of the command's first argument."""
    placeholder = (arguments[0].metavar or "").lstrip("[") if arguments else ""
    by_name = ("--name",) if len(arguments) == 1 else ()
    if placeholder.startswith("TOPIC"):
        return dict.fromkeys(("--topic", "--topics", *by_name), _Rule(_literal_topic))
    if placeholder.startswith("GROUP"):
        return dict.fromkeys(("--group", "--group-id", *by_name), _ARGUMENT)
    if placeholder.startswith("ID"):
        by_id = dict.fromkeys(("--id", "--node-id"), _ARGUMENT)
        if not path.startswith("broker"):  # In `quorum remove`, the ID is a controller's.
            return by_id
        by_id["--broker-id"] = _ARGUMENT
        return by_id | dict.fromkeys(("--broker", "--brokers"), _Rule(partial(_brokers, takes_id=True)))
    if placeholder == "SUBJECT":
        return {"--subject": _ARGUMENT}
    return (
        dict.fromkeys((*by_name, f"--{path.split()[0]}"), _ARGUMENT)
        if placeholder == "NAME" and by_name
        else {}
    )


def _needs_next_word(word: str, options: Mapping[str, click.Option]) -> bool:
    """Return whether the next word is the value of this option, as after `--key`, `-b` or `-fb`."""
    flags = [word] if word.startswith("--") else [f"-{letter}" for letter in word[1:]]
    takes_value = [flag in options and not options[flag].is_flag for flag in flags]
    return takes_value[-1] and not any(takes_value[:-1])


def _omits_value(option: click.Option | None, remaining: Sequence[str]) -> bool:
    """Return whether an option with an optional value, such as `status --groups`, was given without one."""
    has_optional_value = getattr(option, "_flag_needs_value", False)  # click has no public name for this.
    return has_optional_value and (not remaining or remaining[-1].startswith("-"))


def _apply_rule(
    context: click.Context, rule: _Rule, word: str, remaining: list[str], options: Container[str]
) -> Sequence[_Token]:
    """Translate one flag, popping its value from `remaining` if necessary. Raises UsageError for a bad value."""
    flag, has_value, value = word.partition("=")
    if has_value and not rule.takes_value:
        raise click.UsageError(f"Option '{flag}' does not take a value.", context)
    if rule.takes_value and not has_value:
        # With `--topic $UNSET --dry-run`, taking the next option as the name would also drop that option.
        if not remaining or remaining[-1].startswith("--") or remaining[-1] in options:
            raise click.UsageError(f"Option '{flag}' requires an argument.", context)
        value = remaining.pop()
    try:
        return rule.translate(value)
    except ValueError as error:
        raise click.UsageError(f"{flag}: {error}.", context) from None


def _resolve_entities(
    context: click.Context, tokens: Sequence[_Token], options: Mapping[str, click.Option]
) -> Iterator[_Token]:
    """Yield the tokens with each entity type and name joined into one option. As in Kafka, they pair up in order."""
    kinds = [token.value or "" for token in tokens if token.flag == "--entity-type"]
    names = [token.value for token in tokens if token.flag == "--entity-name"]
    if len(kinds) != len(names):
        raise click.UsageError("Each --entity-type needs one --entity-name or --entity-default.", context)
    yield from (token for token in tokens if token.flag not in _ENTITY_RULES)
    for kind, name in zip(kinds, names, strict=True):
        flag = _ENTITY_OPTIONS.get(kind, "")
        if flag not in options:
            raise click.UsageError(
                f"--entity-type {kind} does not apply to this command. Use 'ktui config' for topics, brokers and "
                "groups, 'ktui quota' for the quotas of users, clients and ips, and 'ktui user' for SCRAM "
                "credentials.",
                context,
            )
        if name is None and f"{flag}-defaults" not in options:
            raise click.UsageError(f"--entity-default does not apply to {kind}.", context)
        yield _Token(f"{flag}-defaults") if name is None else _Token(flag, name)


def _format_tokens(tokens: Sequence[_Token]) -> list[str]:
    """Return the options, then `--` and the positional arguments, which may start with a dash."""
    options = [word for token in tokens if token.flag for word in token if word is not None]
    arguments = [token.value or "" for token in tokens if not token.flag]
    return [*options, "--", *arguments] if arguments else options
