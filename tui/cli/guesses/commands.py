"""Works out which command a command line means, if its first words are not one of ktui's commands."""

import re
from collections.abc import Mapping, Sequence
from difflib import get_close_matches
from itertools import pairwise
from typing import Final, NoReturn, cast

import click

from ktui.tui.cli.guesses.errors import address_hint, is_profile
from ktui.tui.cli.guesses.vocabulary import (
    ACTION_FLAGS,
    LIST_VERBS,
    NAMESPACES,
    NOUNS,
    POINTERS,
    READ_VERBS,
    SAME_COMMANDS,
)
from ktui.tui.cli.kafka_hints import equivalent_hint
from ktui.tui.cli.screens import SCREENS, SYNONYMS
from ktui.tui.cli.suggestions import CHANGE_VERBS, did_you_mean, unknown_command_message

_LONGEST_PHRASE: Final = 3
_NAMING_FLAGS: Final = frozenset({"--topic", "-t", "--group", "-g", "--id", "--name", "--subject"})
_READS_OF_ONE: Final = ("describe", "show", "get", "list", "status")
_READS_OF_ALL: Final = ("list", "describe", "get", "status")
_VERBS: Final = READ_VERBS.union(*CHANGE_VERBS)
_RELATED: Final = {"topic": "partition", "partition": "topic", "broker": "partition"}
"""The noun whose subcommands users look for under another."""
_WORD: Final = re.compile(r"[\w.-]+")


def interpret(context: click.Context, args: Sequence[str]) -> list[str]:
    """Return the arguments in ktui's own words. Raises UsageError, with a pointer if there is one."""
    words, options = _split(context, args)
    return [*_Guess(context, options).resolve(words), *options] if words else list(args)


def _split(context: click.Context, args: Sequence[str]) -> tuple[list[str], list[str]]:
    """Separate the leading words from the rest. Connection options may appear between them."""
    takes_value = {
        flag: not option.is_flag
        for option in context.command.get_params(context)
        if isinstance(option, click.Option)
        for flag in option.opts
    }
    words = list[str]()
    options = list[str]()
    rest = list(args)
    while rest and (not rest[0].startswith("-") or rest[0].partition("=")[0] in takes_value):
        if rest[0].startswith("-"):
            count = 2 if takes_value.get(rest[0]) else 1
            options = options + rest[:count]
            rest = rest[count:]
        else:
            words.append(rest.pop(0))
    return words, options + rest


class _Guess:
    """The interpretation of the words of one command line. It may remove an action flag from `options`."""

    def __init__(self, context: click.Context, options: list[str]) -> None:
        self._context = context
        self._options = options
        self._root = cast("click.Group", context.command)
        self._names = self._root.list_commands(context)

    def resolve(self, words: list[str]) -> list[str]:
        """Return the command that the words mean, followed by the words that are its arguments."""
        if words == ["version"]:
            option = next(param for param in self._root.params if "--version" in param.opts)
            option.process_value(self._context, True)  # This exits.
        if "help" in words[1:2] and self._group(words[0]):
            return ["help", self._noun(words[0]) or "", *words[2:]]
        words = self._in_order(words)
        if (same := self._match_phrase(words)) is not None:
            return same
        if (noun := self._noun(words[0])) is None:
            self._fail_at_top(words)
        if (group := self._group(noun)) is None:
            return [noun, *words[1:]]
        if words[1:]:
            return [noun, self._subcommand(group, words[1], words[2:]), *words[2:]]
        return [noun, *self._implied_subcommand(group, is_plural=words[0].endswith("s"))]

    def _noun(self, word: str) -> str | None:
        """Return the top-level command that a word names."""
        name = word.lower().removeprefix("kafka-").removesuffix(".sh")
        forms = (name, name.removesuffix("s"), f"{name}s")
        return next((NOUNS.get(form, form) for form in forms if form in self._names or form in NOUNS), None)

    def _group(self, word: str) -> click.Group | None:
        command = self._root.get_command(self._context, self._noun(word) or "")
        return command if isinstance(command, click.Group) else None

    def _in_order(self, words: list[str]) -> list[str]:
        """Return the words as NOUN VERB ARGUMENTS, without a namespace."""
        while words[0] in NAMESPACES and words[1:] and self._group(words[1]):
            if NAMESPACES[words[0]] not in (None, self._noun(words[1])):
                break  # Connect's topics and a registry's config are not Kafka's.
            words = words[1:]
        if words[1:] and self._noun(words[0]) is None:
            kind, _, name = words[1].partition("/")  # kubectl's TYPE/NAME
            if (group := self._group(kind)) and (words[0] in _VERBS or words[0] in group.commands):
                return [kind, words[0], *filter(None, [name]), *words[2:]]
        return words

    def _match_phrase(self, words: list[str]) -> list[str] | None:
        """Return the command for the longest known phrase. Raises UsageError if the phrase only has a pointer."""
        for length in range(min(len(words), _LONGEST_PHRASE), 0, -1):
            for first in (words[0], self._noun(words[0]) or ""):
                phrase = " ".join([first, *words[1:length]])
                rest = words[length:]
                if phrase in POINTERS:
                    self._fail(f"No such command {' '.join(words[:length])!r}. {POINTERS[phrase]}")
                # In `cluster stop`, the second word is not an argument of `status`.
                if phrase in SAME_COMMANDS and not (phrase in NAMESPACES and rest):
                    return self._same_command(SAME_COMMANDS[phrase].split(), rest)
        return None

    def _same_command(self, command: list[str], rest: list[str]) -> list[str]:
        if "--lag" in command and self._has_name(rest):
            return ["group", "describe", *rest]
        if command[0] == "config" and any("=" in word for word in rest):
            resource = "--broker ID" if "--broker" in command else "--topic TOPIC"
            self._fail(f"To change a config, use 'ktui config set {resource} KEY=VALUE'.")
        return [
            *command,
            *(rest[1:] if rest[1:] and rest[0] in READ_VERBS and command[0] == "config" else rest),
        ]

    def _has_name(self, arguments: Sequence[str]) -> bool:
        """Return whether the line names a resource, as far as that is clear before the command is known."""
        after_switch = any(
            before in ("--json", "--csv") or not before.startswith("-")
            for before, word in pairwise(self._options)
            if not word.startswith("-")
        )
        flags = {word.partition("=")[0] for word in self._options}
        return bool(arguments) or after_switch or not _NAMING_FLAGS.isdisjoint(flags)

    def _read(self, group: click.Group, verb: str, arguments: Sequence[str]) -> str | None:
        """Return the subcommand for a verb that reads, which depends on whether a resource is named."""
        choices = _READS_OF_ONE if verb not in LIST_VERBS and self._has_name(arguments) else _READS_OF_ALL
        return next((name for name in choices if name in group.commands), None)

    def _subcommand(self, group: click.Group, verb: str, arguments: Sequence[str]) -> str:
        if group.get_command(self._context, verb) is not None:
            return verb
        if verb in READ_VERBS and (read := self._read(group, verb, arguments)):
            return read
        self._fail_in_group(group, verb, arguments)

    def _implied_subcommand(self, group: click.Group, *, is_plural: bool) -> list[str]:
        """Return the read that an action flag or a noun alone asks for. Otherwise the group explains the line."""
        if group.invoke_without_command or {"-h", "--help"}.intersection(self._options):
            return []
        if self._context.resilient_parsing:  # The shell is about to complete the subcommand.
            return []
        if flag := next((word for word in self._options if word in ACTION_FLAGS), None):
            self._options.remove(flag)
            return [*filter(None, [self._read(group, ACTION_FLAGS[flag], ())])]
        if equivalent_hint(group, group.name or "", "", self._options) or not (is_plural or self._options):
            return []
        return [*filter(None, [self._read(group, "get", ())])]

    def _owners(self, verb: str) -> Mapping[str, click.Group]:
        """Return the groups that have this subcommand. This imports all commands, so it is only for errors."""
        groups = {name: group for name in self._names if (group := self._group(name))}
        return {name: group for name, group in groups.items() if group.get_command(self._context, verb)}

    def _fail_at_top(self, words: list[str]) -> NoReturn:
        typed = words[0]
        start = f"No such command {typed!r}."
        if hint := address_hint(typed) or (not self._owners(typed) and _console_hint(typed)):
            self._fail(f"{start} {hint}")
        verb = "list" if typed in LIST_VERBS else "describe" if typed in READ_VERBS else typed
        if owners := [*self._owners(verb)]:
            if close := get_close_matches("".join(words[1:2]), owners, n=1):
                owners = close
            if len(owners) <= 2:
                self._fail(f"{start} {did_you_mean(f'ktui {noun} {verb}' for noun in owners)}")
            self._fail(
                f"{start} Name the resource first, as in 'ktui {owners[0]} {verb}': {', '.join(owners)}."
            )
        for parts in (typed.split("-", 1), typed.split("-", 1)[::-1]):  # list-topics, topic-list
            if len(parts) == 2 and (group := self._group(parts[0])) and parts[1] in group.commands:
                self._fail(f"{start} {did_you_mean([f'ktui {group.name} {parts[1]}'])}")
        names = {
            word: name for word, name in NOUNS.items() if len(word) > 3
        }  # Any typo resembles an abbreviation.
        self._fail(unknown_command_message(typed, names | {name: name for name in self._names}, "ktui"))

    def _fail_in_group(self, group: click.Group, typed: str, arguments: Sequence[str]) -> NoReturn:
        context = click.Context(group, info_name=group.name, parent=self._context)
        names = {name: name for name in group.commands} | getattr(group, "aliases", {})
        message = unknown_command_message(typed, names, context.command_path)
        if not message.endswith("?"):
            message = f"{message.rstrip()} {self._group_hint(group, typed, arguments)}"
        raise click.UsageError(message, context)

    def _group_hint(self, group: click.Group, typed: str, arguments: Sequence[str]) -> str:
        if hint := address_hint(typed):
            return hint
        if (related := _RELATED.get(group.name or "")) in self._owners(typed):
            return did_you_mean([f"ktui {related} {typed}"])
        listed = f"The commands are {', '.join(group.commands)}."
        read = self._read(group, "get", [typed])
        takes_name = read and any(isinstance(each, click.Argument) for each in group.commands[read].params)
        if takes_name and not arguments and typed not in _VERBS and _WORD.fullmatch(typed):
            return f"If that is a name, use 'ktui {group.name} {read} {typed}'. {listed}"
        return listed

    def _fail(self, message: str) -> NoReturn:
        raise click.UsageError(message, self._context)


def _console_hint(word: str) -> str | None:
    """Return how to open the console, if the word is a profile or a screen without a command of its name."""
    if is_profile(word):
        return f"To open that profile, use 'ktui -p {word}'."
    return f"To open that screen, use 'ktui --screen {word}'." if word in (*SCREENS, *SYNONYMS) else None
