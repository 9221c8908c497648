"""Keeps validate-only requests away from the servers that might apply them."""

from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.api_versions import ApiVersions, detect_mode
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.polling.releases import infer_release
lazy from ktui.adapters.changes.admin import ClusterInfo

EARLY_KRAFT: Final = ("2.8", "3.0", "3.1", "3.2")
"""The releases whose KRaft controllers apply some requests despite validateOnly."""
_IGNORED_BY: Final[dict[ApiKey | None, tuple[str, ...]]] = {
    ApiKey.CREATE_TOPICS: ("2.8", "3.0"),  # KAFKA-13324
    ApiKey.CREATE_PARTITIONS: EARLY_KRAFT,  # KAFKA-13861
}


class EarlyKRaftError(NotSupportedError):
    """Raised instead of sending a validate-only request that the controller would apply."""


def might_apply_validation(identity: ClusterInfo, api: ApiKey | None = None) -> str | None:
    """Return why the server cannot be trusted to only validate this request (by default, any), or None if it can."""
    if identity.mode is Mode.UNKNOWN or identity.release == KAFKA_COMPATIBLE:
        return "a server other than Apache Kafka might apply it instead"
    if identity.mode is Mode.KRAFT and identity.release in _IGNORED_BY.get(api, EARLY_KRAFT):
        return f"Kafka {identity.release} in KRaft mode might apply it instead"
    return None


async def require_validation(link: Link, api: ApiKey) -> None:
    """Raise EarlyKRaftError if the node's release ignores validateOnly in this request, even if the user insists."""
    ranges = await link.versions()
    release = infer_release(ranges)
    # In these releases, the mode of a broker that is also the active controller is unknown.
    if release in _IGNORED_BY[api] and detect_mode(ApiVersions(ranges)) is not Mode.ZOOKEEPER:
        raise EarlyKRaftError(
            f"Kafka {release} in KRaft mode might apply this change instead of validating it, so nothing was sent. "
            "Use --dry-run to see the plan."
        )
