"""Runs a change on the topics that `--match` selects: one expansion, one plan and one confirmation."""

from collections.abc import Callable, Sequence

import click

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.topic_checks import TopicMissingError
from ktui.adapters.changes.topic_matching import matching_topics
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.common.topic_patterns import topic_pattern_error
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import CHANGE
from ktui.tui.cli.changes.run_change import execute_change, validate_change


def parse_patterns(given: Sequence[str]) -> tuple[str, ...]:
    """Return the patterns of `--match`. Raises UsageError for one that is blank or that no topic can match.

    Lists are not split as in a read, because `tmp.{a,b*,c}` would select `b*`.
    """
    if not all(text.strip() for text in given):
        raise click.UsageError("--match: must not be empty.")
    for text in given:
        if error := topic_pattern_error(text):
            raise click.UsageError(f"--match {error} Repeat --match for several patterns.")
    return tuple(dict.fromkeys(given))


async def change_matching_topics(
    target: ConnectionConfig,
    patterns: Sequence[str],
    build: Callable[[Sequence[str]], Change],
    *,
    confirmed: str | None,
    if_exists: bool = False,
    validates_only: bool = False,
) -> int:
    """Apply the change that `build` makes for the topics that match now, and return the exit code."""
    async with open_cluster(target, for_change=True, scope=CHANGE) as cluster:
        await cluster.wait_until_reachable()
        operator = cluster.operator
        try:
            names = await matching_topics(operator.admin, patterns, allows_unmatched=if_exists)
        except TopicMissingError as error:
            if if_exists:
                raise NothingToDoError(str(error)) from error
            raise
        if validates_only:
            return await validate_change(operator, build(names))
        return await execute_change(operator, build(names), confirmed=confirmed, lists_first=True)
