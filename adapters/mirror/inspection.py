"""Adds to the facts of a lag diagnosis whether the group is a standby."""

from dataclasses import replace
from typing import Final

from ktui.adapters.groups.standby import GroupActivity
from ktui.adapters.groups.why.facts import GroupFacts
from ktui.adapters.groups.why.inspection import GroupInspection
from ktui.adapters.groups.why.stalls import last_member_left_at
from ktui.adapters.mirror.checkpoints import read_standby_source

_REFRESH_INTERVAL_S: Final = 30.0


class StandbyAwareInspection(GroupInspection):
    """An inspection that also reads MirrorMaker's checkpoints, if there are any and the group has no members."""

    _standby_of: str | None = None
    _standby_read_at = 0.0

    async def poll(self) -> GroupFacts:
        facts = await super().poll()
        if not facts.is_empty or not facts.partitions:
            self._standby_read_at = 0.0
            return facts
        if facts.now - self._standby_read_at >= _REFRESH_INTERVAL_S:
            committed = {part.key: part.committed for part in facts.partitions}
            activity = GroupActivity(committed, active_at=last_member_left_at(facts) or 0.0)
            self._standby_of = await read_standby_source(
                self._client, self._snapshot().topics, self.group, activity
            )
            self._standby_read_at = facts.now
        return replace(facts, standby_of=self._standby_of)
