"""Which groups had members survives a restart of the watcher."""

import asyncio
import time
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock, patch

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.groups.activity.ledger import DELETED_AFTER_S
from ktui.adapters.groups.health import ABANDONED_S
from ktui.adapters.groups.model import GroupDescription
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.groups.store import GroupStore
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watch import active_groups
from ktui.adapters.watch.active_groups import ActiveGroups
from ktui.adapters.watch.state_store import WatchStateStore
from tests.adapters.groups.problem_builders import NOW, detail, view


def run_once(active: ActiveGroups, groups: GroupsSnapshot, now: float) -> None:
    """Run one round of `ActiveGroups.run` at this time."""
    states = Mock(side_effect=[ClusterState(ClusterSnapshot(), groups=groups), EOFError])
    with (
        patch.object(active_groups, "time", SimpleNamespace(time=lambda: now, monotonic=time.monotonic)),
        patch.object(active_groups, "UPDATE_INTERVAL_S", 0),
        pytest.raises(EOFError),
    ):
        asyncio.run(active.run(states))


@pytest.fixture
def memory(tmp_path: Path) -> WatchStateStore:
    """Return the state of a watcher that saw `live` with members, and `abandoned` without."""
    memory = WatchStateStore("prod", tmp_path)
    memory.directory.mkdir(parents=True)
    live = replace(detail("live"), assigned_topics=("orders",))
    run_once(ActiveGroups(memory), view(live, detail("abandoned", members=())), NOW)
    return memory


def test_a_restarted_watcher_knows_when_an_empty_group_last_had_members(memory: WatchStateStore) -> None:
    store = GroupStore()
    store.last_active = dict(ActiveGroups(memory).ledger.last_active())
    for at in (NOW + 900, NOW + 905):
        empty = {
            name: GroupReport(GroupDescription(name, "Empty", (), ""), {}) for name in ("live", "abandoned")
        }
        store.take_groups(empty, at)
    assert {name: (one.last_member_at, one.assigned_topics) for name, one in store.view.details.items()} == {
        "live": (NOW, ("orders",)),
        "abandoned": (None, None),
    }


@pytest.mark.parametrize(
    ("groups", "later_s", "is_kept"),
    [
        (view(), DELETED_AFTER_S, False),
        (view(), 5, True),
        (GroupsSnapshot(), 3_600, True),
        (view(stale_coordinators=frozenset({1})), 3_600, True),
        (view(detail("live", members=())), 3_600, True),
        (view(detail("live", members=())), ABANDONED_S, False),
    ],
    ids=["deleted", "moving", "not listed yet", "coordinator down", "empty", "abandoned"],
)
def test_watcher_remembers_an_active_group_until_the_group_is_deleted_or_abandoned(
    memory: WatchStateStore, groups: GroupsSnapshot, later_s: float, is_kept: bool
) -> None:
    active = ActiveGroups(memory)
    for now in (NOW, NOW + later_s):
        run_once(active, groups, now)
    assert ("live" in ActiveGroups(memory).ledger.last_active()) is is_kept
