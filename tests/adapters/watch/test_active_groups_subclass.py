from __future__ import annotations

import asyncio
from unittest.mock import Mock

import pytest

from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watch.active_groups import ActiveGroups
from tests.support.patience import PATIENCE_S


async def test_overridden_update_is_still_called():
    class Custom(ActiveGroups):
        def update(self, view, snapshot, now):
            raise NotImplementedError

    with pytest.raises(NotImplementedError):
        await asyncio.wait_for(Custom(Mock(read=lambda *_: None)).run(ClusterState), PATIENCE_S)
