"""What `ktui partition reassignments` prints."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from ktui.adapters.changes.reassignments.progress import Moving, look_at_moves
from ktui.adapters.changes.reassignments.throttle import CLEAR, Throttled, look_at
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.one_round import open_cluster
from ktui.tui.cli.changes.run_change import say
from ktui.tui.cli.exits import Exit, complain
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.formats import UNKNOWN, ids, percent, size_in_words
from ktui.tui.text.sanitise import safe


async def reassignments(target: ConnectionConfig, *, as_json: bool) -> int:
    async with open_cluster(target) as cluster:
        snapshot = await cluster.snapshot()
        admin = cluster.operator.admin
        moves = await look_at_moves(admin, target.timeout_s)
        topics = [topic.name for topic in snapshot.topics]
        throttled = await look_at(admin, topics, [broker.id for broker in snapshot.brokers])
    if as_json:
        print_json(document(moves, throttled))
        return Exit.DONE
    if moves:
        titles = ("PARTITION", "ADDING", "REMOVING", "COPIED", "OF", "DONE")
        print_lines(table_lines(titles, [_row(move) for move in moves], right=("COPIED", "OF", "DONE")))
    else:
        say("No partition is being moved.")
    for note in throttle_notes(throttled, is_moving=bool(moves)):
        complain(f"note: {safe(note)}")
    return Exit.DONE


def throttle_notes(throttled: Throttled, *, is_moving: bool) -> Iterator[str]:
    """What is throttled, what cannot be known of it, and what to do where it was left behind."""
    for broker, rate in sorted(throttled.brokers.items()):
        to = "a rate that it does not tell" if rate is None else f"{rate:,} bytes a second"
        yield f"broker {broker} is throttled to {to}"
    if throttled.brokers and not is_moving:
        yield f"nothing is being moved: {CLEAR} takes the throttle off"
    for broker in throttled.unread:
        yield f"broker {broker} could not be asked whether it is throttled"
    if throttled.is_on or is_moving:
        yield from (f"broker {broker} is down; it may be throttled too" for broker in throttled.down)
    for topic, replicas in throttled.damaged.items():
        yield (
            f"the throttled replicas of topic {topic} have an empty entry ({replicas}): brokers from 2.6 to 3.2 "
            f"do not start with it; {CLEAR} takes it off"
        )


def document(moves: Sequence[Moving], throttled: Throttled) -> Mapping[str, object]:
    """Bytes and rates are null where brokers do not tell them."""
    return {
        "reassignments": [
            {
                "topic": move.topic,
                "partition": move.partition,
                "replicas": list(move.replicas),
                "adding": list(move.adding),
                "removing": list(move.removing),
                "copied_bytes": move.copied_bytes,
                "total_bytes": move.total_bytes,
            }
            for move in moves
        ],
        "throttles": {str(broker): rate for broker, rate in sorted(throttled.brokers.items())},
        "throttles_not_known": sorted((*throttled.unread, *throttled.down)),
    }


def _row(move: Moving) -> tuple[str, ...]:
    copied, total = move.copied_bytes, move.total_bytes
    return (
        safe(f"{move.topic}-{move.partition}"),
        ids(move.adding),
        ids(move.removing),
        size_in_words(copied),
        size_in_words(total),
        UNKNOWN
        if copied is None or total is None
        else percent(min(copied, total), total)
        if total
        else "100%",
    )
