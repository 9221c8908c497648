"""Safeguards for the topic that indexes tiered storage, which brokers do not report as internal."""

from typing import Final

from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.cluster.topic_names import REMOTE_METADATA_TOPIC
from ktui.adapters.common.parsing.fields import Field

OVERRIDE: Final = Field(
    "ignores_tiered_storage",
    "Ignore tiered storage",
    f"Allow this change on {REMOTE_METADATA_TOPIC}, which every tiered topic needs.",
    option="--ignore-tiered-storage",
    is_flag=True,
    is_for_shell=True,
)
_WARNING: Final = (
    f"{REMOTE_METADATA_TOPIC} is the index of tiered storage. After this change, every tiered topic can lose its "
    "remote records at the next broker restart."
)
_REFUSAL: Final = GuardRefusal(
    GuardName.TIERED_STORAGE,
    f"{REMOTE_METADATA_TOPIC} is an internal topic that tiered storage needs. Nothing was changed. To accept "
    f"the risk to every tiered topic, pass {OVERRIDE.option} on the command line.",
)


def remote_metadata_warnings(topic: str) -> tuple[str, ...]:
    """Return the warnings for a change to a topic's records or partition count."""
    return (_WARNING,) if topic == REMOTE_METADATA_TOPIC else ()


def remote_metadata_refusals(topic: str, *, is_overridden: bool) -> tuple[GuardRefusal, ...]:
    """Return the objections to changing a topic's records or partition count."""
    return (_REFUSAL,) if topic == REMOTE_METADATA_TOPIC and not is_overridden else ()
