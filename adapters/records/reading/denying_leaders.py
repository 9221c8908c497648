"""Explains a leader that keeps denying that it leads, if its address leads to another broker."""

import time
from collections.abc import Collection
from contextlib import suppress
from math import inf
from typing import Final

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.wrong_addresses import check_address
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.wrong_addresses import RECHECK_S
from ktui.adapters.records.reading.partition_cursor import PartitionCursor

_MIN_DENIALS: Final = 4
"""An election causes fewer, because the tail looks up the leader after each."""


class DenyingLeaders:
    """The tests of the leaders' addresses during one tail."""

    def __init__(self) -> None:
        self._tested_at: dict[int, float] = {}
        self._reasons: dict[int, str | None] = {}

    async def explain(self, pool: BrokerPool, cursors: Collection[PartitionCursor]) -> None:
        """Name the wrong address as the trouble of each partition that it affects."""
        for cursor in cursors:
            if cursor.denials < _MIN_DENIALS or cursor.leader < 0:
                continue
            if time.monotonic() - self._tested_at.get(cursor.leader, -inf) >= RECHECK_S:
                self._tested_at[cursor.leader] = time.monotonic()
                self._reasons[cursor.leader] = None
                with suppress(AdapterError):
                    self._reasons[cursor.leader] = await check_address(pool, cursor.leader)
            cursor.denial_reason = self._reasons.get(cursor.leader)
            if cursor.denials and cursor.denial_reason is not None:
                cursor.blocked_reason = cursor.denial_reason
