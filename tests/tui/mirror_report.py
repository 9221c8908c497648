"""A report of one MirrorMaker flow, with a healthy and an unhealthy topic and group."""

from typing import Final

from ktui.adapters.mirror.model import Flow, MirroredTopic, MirrorReport, Readiness, StandbyGroup
from ktui.adapters.topics.diff.compare import Difference, DifferenceKind

_WEAKER: Final = Difference("events", DifferenceKind.CONFIG, "min.insync.replicas", "2", "1")
_TOPICS: Final = (
    MirroredTopic("orders", "a.orders", 12, 0.5, 0),
    MirroredTopic("events", "a.events", 1_300, 200.0, 200, weaker_settings=(_WEAKER,)),
)
_GROUPS: Final = (
    StandbyGroup("billing", Readiness.READY, 82, 0, ("orders",)),
    StandbyGroup("audit", Readiness.AHEAD, 0, 999, ("orders",)),
)
MIRROR_REPORT: Final = MirrorReport((Flow("a", "b", True, 1.0, _TOPICS, _GROUPS),), ())
