"""Warns that resetting the offsets of a Kafka Streams application does not reset its state."""

from typing import Final

from ktui.adapters.changes.groups.coordinators import CurrentGroup
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.user_sources import user_sources
from ktui.adapters.common.formats import first_few
from ktui.adapters.topics.users.streams import find_state_topics

_MAX_NAMES: Final = 2


async def streams_state_warnings(admin: BrokerAdmin, group: CurrentGroup) -> tuple[str, ...]:
    """Return a warning if the group is, or seems to be, a Streams application with state."""
    name = group.listed.name
    found = await best_effort(find_state_topics(user_sources(admin), group.listed))
    if found is UNKNOWN:
        return (f"Could not check whether {name} is a Kafka Streams application with state.",)
    topics, is_guess = found
    if not topics:
        return ()
    label = " (a guess from the names of topics)" if is_guess else ""
    text = (
        f"{name} is a Kafka Streams application{label}. A reset keeps its state in {first_few(topics, _MAX_NAMES)}, "
        "so records that it reads again are counted twice. To start over, use kafka-streams-application-reset.sh."
    )
    return (text,)
