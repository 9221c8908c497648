"""Limits the incident store's memory in tests."""

from ktui.adapters.events.timeline import Timeline
from ktui.adapters.live.reducer import TimelineReducer
from tests.adapters.events.scripted_cluster import ScriptedCluster

LIMIT = 60_000


def small_memory() -> ScriptedCluster:
    scripted = ScriptedCluster()
    scripted.reducer = TimelineReducer(timeline=Timeline(clock=lambda: scripted.now, limit_bytes=LIMIT))
    scripted.reducer.timeline.listen(scripted._record_entries)
    return scripted
