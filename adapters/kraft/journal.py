"""Record what one metadata batch changed, apart from topics."""

from dataclasses import dataclass, field

ConfigResource = tuple[str, str]
"""The type and name of a resource that has configs."""


@dataclass(slots=True)
class BatchJournal:
    """A record of what the current batch changed, apart from topics."""

    has_new_brokers: bool = False
    has_new_leader: bool = False
    has_new_mode: bool = False
    has_new_defaults: bool = False
    """Whether the settings that apply to all topics may have changed."""
    features: dict[str, int] = field(default_factory=dict)
    configs: dict[ConfigResource, dict[str, str | None]] = field(default_factory=dict)
    acls_added: list[str] = field(default_factory=list)
    acls_removed: list[str] = field(default_factory=list)
