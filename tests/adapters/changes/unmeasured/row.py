"""The type of a row in the table of harmful changes."""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.changes.unmeasured.failing_reads import Failure
from tests.support.clusters.simulated.cluster import SimulatedCluster


@dataclass
class Stage:
    """A new cluster, and which of the row's two cases to set up on it."""

    cluster: SimulatedCluster
    directory: Path
    is_harmful: bool
    is_harmed: Callable[[], bool] | None = None
    """Says afterwards whether the harm was done. By default, it was if any change was sent."""


@dataclass(frozen=True)
class Row:
    """A harmful change, and the harmless one that looks most like it."""

    prepare: Callable[[Stage], Change | Awaitable[Change]]
    kind: HarmKind | None
    """The harm that the plan predicts, or None if the change is refused or leaves the harmful part out."""
    needs: Mapping[ApiKey, str] = field(default_factory=dict)
    """The reads without which the harmless change does not run, and why."""
    passes: Mapping[ApiKey | tuple[ApiKey, Failure], str] = field(default_factory=dict)
    """The failed reads after which the harm is done, and why that is accepted."""
    is_checked_afterwards: bool = False
    """Whether the change may be sent, as long as it does not report success."""

    async def set_up(self, stage: Stage) -> Change:
        change = self.prepare(stage)
        return change if isinstance(change, Change) else await change
