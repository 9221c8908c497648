"""StreamsGroupDescribe (89) for the topics of a Kafka Streams application. An empty group keeps its topology."""

from collections.abc import Sequence

from ktui.adapters.client.connections.link import Link
from ktui.adapters.common.errors import RequestError
from ktui.adapters.groups.model import GroupType
from ktui.adapters.groups.requests.describe_groups import describe_groups
from ktui.adapters.groups.topology import Topology


async def describe_topologies(link: Link, names: Sequence[str]) -> dict[str, Topology | RequestError]:
    """Return the topology or an error for each streams group of one coordinator."""
    return {
        name: found if isinstance(found, RequestError) else found.topology or Topology()
        for name, found in (await describe_groups(link, GroupType.STREAMS, names)).items()
    }
