"""The safeguards of a profile that a connection does not name."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from ktui.adapters.common.addresses import Address
    from ktui.adapters.common.masking import MaskRule


class GuardedProfile(NamedTuple):
    """A profile's safeguards, as they relate to one connection."""

    name: str
    cluster_ids: tuple[str, ...] = ()
    shares_address: bool = False
    is_identified: bool = False
    """Whether `cluster_ids` includes the cluster at the profile's present address."""
    brokers: frozenset[Address] = frozenset()
    """The profile's canonical addresses, while its cluster can be recognized only by advertising one of them."""
    shares_route: bool = True
    """Whether the profile and the connection use the same tunnel, or none."""
    environment: str | None = None
    color: str | None = None
    is_read_only: bool = False
    is_locked: bool = False
    protected_topics: tuple[str, ...] = ()
    mask_rules: tuple[MaskRule, ...] = ()

    def guards(self, cluster_id: str | None) -> bool:
        """Return whether this is the profile's cluster. The address counts only while an ID is missing."""
        return cluster_id in self.cluster_ids or (
            self.shares_address and not (cluster_id and self.is_identified)
        )

    @property
    def notice(self) -> str:
        environment = f" ({self.environment})" if self.environment else ""
        return f"This is the cluster of profile {self.name}{environment}, whose safeguards apply."
