"""The implementation of `ktui group describe`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups.history.commit_patterns import CommitPatternReader
from ktui.adapters.groups.oneshot import GroupReader, unavailable_group_message
from ktui.adapters.live.oneshot import require_topics
from ktui.adapters.mirror.checkpoints import mark_standby_groups
from ktui.adapters.polling.scope import COORDINATORS
from ktui.tui.cli.colour import supports_colour
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.groups.json import describe_document
from ktui.tui.cli.groups.listing import require_response
from ktui.tui.cli.groups.opening import open_for_groups
from ktui.tui.cli.groups.text import describe_lines
from ktui.tui.cli.printing import print_json, print_read_failures, print_text
from ktui.tui.text.internal_topics import no_groups_reason
from ktui.tui.text.sanitise import safe


async def describe_groups(
    target: ConnectionConfig, names: Sequence[str], *, over_s: float | None, as_json: bool
) -> int:
    """Describe the named groups and return the exit code.

    The code is nonzero if a group does not exist, its coordinator is offline or loading, or a missing permission hides
    part of its lag.
    """
    requested = list(dict.fromkeys(names))
    async with open_for_groups(target, COORDINATORS, requested) as (cluster, snapshot, prefetch):
        reader = GroupReader(
            cluster.pool,
            require_topics(snapshot),
            timeout_s=target.timeout_s,
            read_habits=CommitPatternReader(cluster.pool, cluster.newest),
            load_topics=cluster.load_topics,
            prefetch=prefetch,
        )
        listed = await reader.search(requested)
        known = listed.groups
        groups = [known[name] for name in requested if name in known]
        unavailable = {name: text for name in requested if (text := unavailable_group_message(name, listed))}
        if unavailable and not groups:
            raise NoResponseError("; ".join(unavailable.values()))
        if any(map(listed.possible_coordinators, requested)):
            require_response([gap for gap in listed.gaps if gap.broker is not None], groups)
        if not as_json:
            reader.prefetch_settings()
        details = await reader.details(groups, over_s=over_s)
        client = KafkaClient(cluster.pool, timeout_s=target.timeout_s)
        details = await mark_standby_groups(client, snapshot.topics, known, details)
        settings = {} if as_json else await reader.settings_of(details.values())
        reason = None if known else no_groups_reason(await cluster.with_internal_topics(snapshot))
    if as_json:
        print_json(describe_document(groups, details, reader.faults))
    else:
        for group in groups:
            detail = details.get(group.name)
            print_text(describe_lines(group, detail, settings, is_coloured=supports_colour()))
        print_read_failures(reader.faults)
    missing = [name for name in requested if name not in known]
    _print_missing(missing, unavailable, list(known))
    if reason is not None:
        print_error(reason)
    if unavailable:
        return ExitCode.NO_CONNECTION
    is_hidden = any(detail.is_partial for detail in details.values())
    return ExitCode.REFUSED if missing or is_hidden else ExitCode.DONE


def _print_missing(missing: Sequence[str], unavailable: Mapping[str, str], known: Sequence[str]) -> None:
    """Print why each missing group was not found."""
    for text in unavailable.values():
        print_error(safe(text))
    if absent := [name for name in missing if name not in unavailable]:
        from ktui.tui.cli.missing_names import missing_messages

        for message in missing_messages("Group", absent, known):
            print_error(message)
