"""What a broker holds of topics that this login may not describe.

Metadata leaves them out, so a plan that takes everything off a broker does not have them. The broker's directories name
them all the same, to whoever may Describe the cluster.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.extras import UNKNOWN, best_effort
from ktui.adapters.changes.topic_checks import counted
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.metadata.missing import missing_names
from ktui.frozen import frozen

_WITHIN_S: Final = 10.0
"""A broker with many replicas takes a while."""


@frozen
class Hidden:
    """Why a broker may not be as empty as it looks."""

    sentence: str
    is_down: bool = False
    """Whether the broker is not up, so that nobody can tell."""


async def hidden_on(admin: AdminClient, broker: int, is_seen: Callable[[str], bool]) -> Hidden | None:
    """None: nothing. `is_seen`: whether a topic is known to this login; the others are asked for.

    Never an AdapterError: it would be told as one of the moves that were made before.
    """
    identity = await best_effort(admin.identity())
    if identity is not UNKNOWN and broker not in identity.brokers:
        text = f"Broker {broker} is down, so ktui cannot check it for topics that you are not authorized to describe."
        return Hidden(text, is_down=True)
    held = await best_effort(_held(admin, broker, is_seen), within_s=_WITHIN_S)
    if held is UNKNOWN:
        return Hidden(
            f"Broker {broker} could not be checked for topics that you are not authorized to describe."
        )
    if not held:
        return None
    partitions = counted(sum(held.values()), "partition")
    remain = "remains" if sum(held.values()) == 1 else "remain"
    topics = counted(len(held), "topic")
    return Hidden(
        f"{partitions} {remain} on broker {broker}, in {topics} that you are not authorized to describe."
    )


async def _held(admin: AdminClient, broker: int, is_seen: Callable[[str], bool]) -> dict[str, int]:
    """The number of partitions by topic."""
    told = await admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe_log_dirs)
    held = {name: len(sizes) for name, sizes in told.replica_bytes.items() if not is_seen(name)}
    if not held:
        return {}
    # Directories outlast topics for a while, and some of Kafka's own are of none.
    missing = await admin.client.on_any_broker(ApiKey.METADATA, partial(missing_names, names=list(held)))
    return {name: held[name] for name in missing.hidden}
