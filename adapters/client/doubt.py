"""The reason why metadata is unconfirmed or disputed. Confirmed metadata has no doubt."""

from enum import StrEnum

from ktui.frozen import frozen


class Verdict(StrEnum):
    """The ways in which other brokers can fail to confirm a Metadata response."""

    UNCONFIRMED = "unconfirmed"
    """Support is lacking, but no broker reports anything that may be newer."""
    DISPUTED = "disputed"
    """Another broker may know of topics, partitions or leaders that the response lacks."""


@frozen
class Doubt:
    """The reason why metadata is not confirmed."""

    verdict: Verdict
    reason: str
    """A clause that can follow "because"."""
    unresponsive: frozenset[int] = frozenset()
    """The IDs of the brokers that did not respond, if that is the reason."""

    def is_covered_by(self, other: Doubt | None) -> bool:
        """Return whether the other doubt is the same, or names every broker that is unresponsive in this one."""
        return self == other or bool(other and self.unresponsive and self.unresponsive <= other.unresponsive)

    @property
    def is_dispute(self) -> bool:
        return self.verdict is Verdict.DISPUTED

    @property
    def clause(self) -> str:
        return f"the metadata may be stale ({self.reason})"

    @property
    def message(self) -> str:
        return f"T{self.clause[1:]}."
