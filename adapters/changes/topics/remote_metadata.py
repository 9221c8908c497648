"""Safeguards for the topic that indexes tiered storage, which brokers do not report as internal."""

from __future__ import annotations

from typing import Final

from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.cluster.topic_names import REMOTE_METADATA_TOPIC

_WARNING: Final = (
    f"{REMOTE_METADATA_TOPIC} is the index of tiered storage. After this change, every tiered topic can lose its "
    "remote records at the next broker restart."
)
_REFUSAL: Final = GuardRefusal(
    GuardName.TIERED_STORAGE,
    f"{REMOTE_METADATA_TOPIC} is an internal topic that tiered storage needs. Nothing was changed. If no topic is "
    "tiered any more, pass --ignore-tiered-storage to topic delete.",
)


def remote_metadata_warnings(topic: str) -> tuple[str, ...]:
    """Return the warnings for a change that removes a topic's records or changes its partition count."""
    return (_WARNING,) if topic == REMOTE_METADATA_TOPIC else ()


def remote_metadata_refusals(topic: str) -> tuple[GuardRefusal, ...]:
    """Return the objections to deleting a topic."""
    return (_REFUSAL,) if topic == REMOTE_METADATA_TOPIC else ()
