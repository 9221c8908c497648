"""The safeguards of a profile that a connection does not use."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from ktui.adapters.common.masking import MaskRule


class GuardedProfile(NamedTuple):
    """A profile's safeguards, as they relate to one connection."""

    name: str
    cluster_id: str | None = None
    shares_address: bool = False
    is_enforced: bool = False
    environment: str | None = None
    color: str | None = None
    is_read_only: bool = False
    is_locked: bool = False
    protected_topics: tuple[str, ...] = ()
    mask_rules: tuple[MaskRule, ...] = ()

    @property
    def notice(self) -> str:
        """The sentence that names the profile, and says whether its safeguards apply."""
        start = f"This is the cluster of profile {self.name}" + (
            f" ({self.environment})" if self.environment else ""
        )
        if self.is_enforced:
            return f"{start}, whose safeguards apply."
        return f"{start}, but its safeguards are not active. To apply them, use --profile {shlex.quote(self.name)}."
