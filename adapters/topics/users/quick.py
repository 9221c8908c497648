"""A search with limited work and time, for the screens and commands that only show a topic's users."""

from collections.abc import Collection, Iterable
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.topics.users.model import TopicUsers
from ktui.adapters.topics.users.search import UserSearch
from ktui.adapters.topics.users.sources import UserSources

_TIMEOUT_SHARE: Final = 0.25
"""The part of the timeout that a search may take, so that a silent Connect worker does not hold up a command."""
_MAX_COMMAND_BROKERS: Final = 12
"""A command that reads a few topics does not connect to every broker of a larger cluster."""


async def find_topic_users(
    pool: LinkPool,
    target: ConnectionConfig,
    snapshot: ClusterSnapshot,
    topics: Iterable[Topic],
    all_names: Collection[str] | None = None,
    *,
    is_distant: bool = False,
) -> dict[str, TopicUsers]:
    """Return the users of each topic. It never fails.

    The console passes `all_names`. Unlike a command, it has all topics and is connected to all brokers.
    """
    counts = {topic.name: topic.partition_count for topic in topics}
    if not counts:
        return {}
    client = KafkaClient(pool, timeout_s=target.timeout_s)
    search = UserSearch(UserSources(client, target, all_names, is_quick=True), counts)
    search.groups.saves_round_trips = is_distant
    brokers = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
    if all_names is None and len(brokers) > _MAX_COMMAND_BROKERS:
        brokers = []
        search.groups.omission = (
            f"too many brokers for a quick check; use {suggest('group', 'list', '--lag')}"
        )
    groups_s = target.timeout_s if all_names is None else None  # A command's exit code depends on the groups.
    await search.run(brokers, within_s=_TIMEOUT_SHARE * target.timeout_s, groups_s=groups_s)
    gaps = search.gaps()
    return {name: TopicUsers(search.users_of(name), gaps) for name in counts}
