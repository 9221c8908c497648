"""Keeps validate-only requests away from the servers that might apply them, or that they could harm."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.api_versions import ApiVersions, detect_mode
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.polling.releases import infer_release

if TYPE_CHECKING:
    from ktui.adapters.changes.admin import ClusterInfo
    from ktui.adapters.changes.operation import PlanContext

EARLY_KRAFT: Final = ("2.8", "3.0", "3.1", "3.2")
"""The releases whose KRaft controllers apply some requests despite validateOnly."""
_IGNORED_BY: Final = {
    ApiKey.CREATE_TOPICS: ("2.8", "3.0"),  # KAFKA-13324
    ApiKey.CREATE_PARTITIONS: EARLY_KRAFT,  # KAFKA-13861
}


class EarlyKRaftError(NotSupportedError):
    """Raised instead of sending a validate-only request that the controller would apply."""


async def validation_obstacle(context: PlanContext) -> str | None:
    """Return why ktui must not send a validation of its own accord, or None if it may."""
    identity = context.identity
    if reason := might_apply_validation(identity):
        return reason
    if context.snapshot.has_no_controller:
        return "the cluster has no active controller"
    # Outside a dry run, the user is preparing the real request, which carries the same risk.
    may_block, can_read = (
        context.target.is_dry_run and identity.mode is not Mode.KRAFT,
        context._can_read_zookeeper,
    )
    if may_block and not (can_read and await can_read()):
        return "ktui cannot read ZooKeeper, and during an outage the request blocks a broker thread"
    return None


def might_apply_validation(identity: ClusterInfo) -> str | None:
    """Return why the server cannot be trusted to only validate a request, or None if it can."""
    if identity.mode is Mode.UNKNOWN or identity.release == KAFKA_COMPATIBLE:
        return "a server other than Apache Kafka might apply it instead"
    if identity.mode is Mode.KRAFT and identity.release in EARLY_KRAFT:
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
