"""The implementation of `ktui group describe`."""

from collections.abc import Iterable, Iterator, Sequence

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import broker_location
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups.history.commit_patterns import CommitPatternReader
from ktui.adapters.groups.listed_groups import ListedGroups
from ktui.adapters.groups.oneshot import GroupReader, unavailable_group_message
from ktui.adapters.live.oneshot import Need, require_topics
from ktui.adapters.mirror.checkpoints import mark_standby_groups
from ktui.adapters.polling.scope import COORDINATORS
from ktui.tui.cli.colour import supports_colour
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.groups.json import describe_document
from ktui.tui.cli.groups.listing import require_response
from ktui.tui.cli.groups.opening import open_for_groups
from ktui.tui.cli.groups.text import describe_lines
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.text.internal_topics import no_groups_reason
lazy from ktui.tui.cli.missing_names import missing_messages


async def describe_groups(
    target: ConnectionConfig, names: Sequence[str], *, over_s: float | None, as_json: bool
) -> int:
    """Describe the named groups and return the exit code.

    The code is nonzero if a group does not exist or cannot be read, or a missing permission hides part of its lag.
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
        details = await reader.details_patiently(groups, over_s=over_s)
        client = KafkaClient(cluster.pool, timeout_s=target.timeout_s)
        details = await mark_standby_groups(client, snapshot.topics, known, details)
        settings = {} if as_json else await reader.settings_of(details.values())
        reason = None if known else no_groups_reason(await cluster.extend(snapshot, Need.INTERNAL_TOPICS))
    if as_json:
        print_json(describe_document(groups, details, reader.faults))
    else:
        for group in groups:
            detail = details.get(group.name)
            print_text(describe_lines(group, detail, settings, is_coloured=supports_colour()))
    missing = [name for name in requested if name not in known]
    absent = [name for name in missing if name not in unavailable and not listed.possible_coordinators(name)]
    unlisted = _unlisted_messages(set(missing).difference(absent), listed)
    code = report_gaps([*reader.unread.values(), *unlisted], faults=() if as_json else reader.faults)
    _print_absent(absent, list(known), reason)
    is_hidden = any(detail.is_partial for detail in details.values())
    return code or (ExitCode.REFUSED if absent or is_hidden else ExitCode.DONE)


def _unlisted_messages(names: Iterable[str], listed: ListedGroups) -> Iterator[str]:
    """Yield the reason why each of these groups may exist although no broker has listed it."""
    for name in sorted(names):
        brokers = ", ".join(map(broker_location, listed.possible_coordinators(name)))
        yield (
            unavailable_group_message(name, listed) or f"cannot read group {name}: {brokers} did not respond"
        )


def _print_absent(absent: Sequence[str], known: Sequence[str], reason: str | None) -> None:
    """Print an error for each group that does not exist, and the reason if no group can exist."""
    if absent:
        for message in missing_messages("Group", absent, known):
            print_error(message)
    if reason is not None:
        print_error(reason)
