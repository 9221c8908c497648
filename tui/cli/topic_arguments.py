"""Refuses a topic argument that no topic can have, before a command reports it as merely missing."""

import re
from typing import Final

import click

from ktui.adapters.cluster.topic_names import impossible_name_error
from ktui.adapters.common.topic_patterns import topic_pattern_error

_WILDCARDS: Final = re.compile(r"[*?\[\]!]")
"""The wildcards, which each command accepts or refuses itself."""
_SEPARATOR: Final = re.compile(r",(?![^{}]*\})")
"""A comma between names, as opposed to one in a shell's `{a,b}`."""
_ANY_NAME_COMMANDS: Final = ("acl list", "acl delete", "topic create")
"""Kafka stores ACLs for impossible names too, and users must be able to remove them. Creation checks its own name."""


def check_topic_arguments(context: click.Context, path: str) -> None:
    """Raise UsageError if a parameter whose placeholder starts with TOPIC has an impossible name."""
    for parameter in () if path in _ANY_NAME_COMMANDS else context.command.params:
        if not _takes_topics(parameter):
            continue
        value = context.params.get(parameter.name or "") or ()
        for text in (value,) if isinstance(value, str) else value:
            # `orders:0,3` selects partitions, and `orders, payments` is two topics.
            for name in _SEPARATOR.split(text.partition(":")[0]) if isinstance(text, str) else ():
                if "," in name and (message := topic_pattern_error(name.strip(" "))):
                    raise click.UsageError(message, context)
                literal = _WILDCARDS.sub("_", name.strip(" "))
                if literal and (message := impossible_name_error(literal, typed=name)):
                    raise click.UsageError(message, context)


def _takes_topics(parameter: click.Parameter) -> bool:
    """Return whether the parameter names topics. `--confirm TOPIC` may also be a phrase."""
    return (parameter.metavar or "").lstrip("[").startswith("TOPIC") and "--confirm" not in parameter.opts
