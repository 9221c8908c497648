"""AddRaftVoter (80) and RemoveRaftVoter (81): change the voters of a dynamic KRaft quorum (Kafka 3.9)."""

from base64 import urlsafe_b64decode
from collections.abc import Mapping
from datetime import timedelta
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.addresses import Address


async def add_raft_voter(
    link: Link,
    cluster_id: str | None,
    voter: int,
    directory_id: str,
    listeners: Mapping[str, Address],
    timeout_s: float,
) -> ChangeResult:
    """Make an observer a voter. The leader responds once the new voter set is committed."""
    request = {
        **_voter_fields(cluster_id, voter, directory_id),
        "timeout": timedelta(seconds=timeout_s),
        "listeners": [{"name": name, "host": at.host, "port": at.port} for name, at in listeners.items()],
    }
    return ChangeResult.from_entry(await exchange(link, ApiKey.ADD_RAFT_VOTER, request))


async def remove_raft_voter(
    link: Link, cluster_id: str | None, voter: int, directory_id: str
) -> ChangeResult:
    """Remove a voter. Kafka does not check that the remaining voters can form a majority."""
    request = _voter_fields(cluster_id, voter, directory_id)
    return ChangeResult.from_entry(await exchange(link, ApiKey.REMOVE_RAFT_VOTER, request))


def _voter_fields(cluster_id: str | None, voter: int, directory_id: str) -> dict[str, object]:
    directory = UUID(bytes=urlsafe_b64decode(directory_id))
    return {"cluster_id": cluster_id, "voter_id": voter, "voter_directory_id": directory}
