"""Suggests existing topics and consumer groups when a command finds that a name does not exist."""

import asyncio
import re
from collections.abc import Collection, Iterator
from importlib import import_module
from typing import Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.name_selection import unmatched_message
from ktui.adapters.common.request_errors import SimilarNameError
from ktui.adapters.common.topic_patterns import is_pattern
from ktui.tui.cli.context_keys import TARGET
from ktui.tui.cli.suggestions import did_you_mean, similar_names
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.client.client import KafkaClient
lazy from ktui.adapters.groups.prefetch import directory_of
lazy from ktui.adapters.live.oneshot import open_cluster
lazy from ktui.adapters.polling.scope import ALL_TOPICS, BROKERS

LOOKUP_TIMEOUT_S: Final = 3.0
"""The maximum time by which looking up a suggestion may delay the exit."""
MAX_TYPED: Final = 3
"""The maximum number of missing names that get a suggestion."""
_TOPIC: Final = "TOPIC"
_GROUP: Final = "GROUP"
_PLACEHOLDERS: Final[dict[int, str]] = {
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: _TOPIC,
    ErrorCode.GROUP_ID_NOT_FOUND: _GROUP,
}


def missing_messages(noun: str, missing: Collection[str], existing: Collection[str]) -> Iterator[str]:
    """Yield an error for each missing topic or group, with suggestions from the names that were already read."""
    for index, name in enumerate(missing):
        suggestion = (
            did_you_mean(similar_names(name, existing)) if index < MAX_TYPED and not is_pattern(name) else ""
        )
        yield f"{unmatched_message(noun, safe(name))}. {suggestion}".rstrip()


async def suggestion_for(error: RequestError) -> str:
    """Return a "Did you mean" question if the error names a missing topic or group from the command line.

    Raises AdapterError or TimeoutError if the names cannot be fetched in time.
    """
    context = click.get_current_context(silent=True)
    placeholder = _PLACEHOLDERS.get(error.code)
    if (
        context is None
        or placeholder is None
        or TARGET not in context.meta
        or isinstance(error, SimilarNameError)
    ):
        return ""
    if (context.command.name or "").startswith("delete"):
        return ""  # Once orders-v1 is deleted, repeating the command must not propose deleting orders-v2.
    typed = [
        name for name in dict.fromkeys(typed_names(context, placeholder)) if _mentions_name(str(error), name)
    ]
    if not typed:
        return ""
    # Imported before the clock starts: on a busy machine, loading it can take longer than the lookup.
    import_module("ktui.adapters.live.oneshot")
    async with asyncio.timeout(LOOKUP_TIMEOUT_S):
        existing = await _fetch_existing_names(context.meta[TARGET], placeholder)
    missing = [name for name in typed if name not in existing]
    return did_you_mean(similar_names(missing[0], existing)) if missing else ""


def typed_names(context: click.Context, placeholder: str) -> Iterator[str]:
    """Yield the names given for the parameters whose placeholder in the help starts with TOPIC or GROUP."""
    for parameter in context.command.params:
        if not (parameter.metavar or "").lstrip("[").startswith(placeholder):
            continue
        value = context.params.get(parameter.name or "") or ()
        for text in (value,) if isinstance(value, str) else value:
            # `orders:0,3` selects partitions, and `orders,payments` is two topics.
            yield from map(str.strip, text.partition(":")[0].split(",")) if placeholder == _TOPIC else (text,)


def _mentions_name(message: str, name: str) -> bool:
    """Return whether the message contains the name as a whole word."""
    return bool(name) and re.search(rf"(?<![\w.-]){re.escape(name)}(?![\w-])", message) is not None


async def _fetch_existing_names(target: ConnectionConfig, placeholder: str) -> Collection[str]:
    """Fetch the names of all topics or groups that the principal may describe."""
    async with open_cluster(target, scope=ALL_TOPICS if placeholder == _TOPIC else BROKERS) as cluster:
        snapshot = await cluster.connected(with_names=placeholder == _TOPIC)
        if placeholder == _TOPIC:
            return {topic.name for topic in snapshot.topics}

        client = KafkaClient(cluster.pool, timeout_s=LOOKUP_TIMEOUT_S)
        return (await directory_of(client, snapshot).list_unverified()).groups
