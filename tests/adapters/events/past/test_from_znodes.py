import time

import pytest

from ktui.adapters.events.past.from_znodes import read_znodes
from ktui.adapters.events.past.model import EventHistory, PastQuery
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.protocol import SessionState
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig
from ktui.tui.text.events import summarize_event_group
from tests.adapters.zookeeper.tree import Tree


def dated(**ages_s: tuple[float, float]) -> Tree:
    """Return an old cluster in which some znodes were created and last written this long ago."""
    tree = Tree()
    tree.cluster()
    for name, (created, written) in ages_s.items():
        path = {"broker": "/brokers/ids/2", "controller": "/controller"}.get(name, f"/config/topics/{name}")
        if path not in tree.nodes:
            tree.put(path)
        ctime, mtime = (round(1000 * (time.time() - age)) for age in (created, written))
        tree.nodes[path] = tree.nodes[path]._replace(ctime=ctime, mtime=mtime)
    return tree


async def read(tree: Tree) -> EventHistory:
    session = tree.open_session(Ensemble((), ""), ZkConfig(), lambda _: None, lambda _: None)
    session.become(SessionState.CONNECTED)
    return await read_znodes(session, tree.names("/config/topics"), PastQuery(time.time() - 20), 5.0)


async def test_znodes_show_only_last_changes_within_the_period() -> None:
    tree = dated(broker=(500, 500), controller=(600, 600), old=(9e4, 100), new=(300, 299), live=(5, 5))
    past = await read(tree)
    assert [summarize_event_group(group) for group in past.groups] == [
        "controller 1 elected",
        "broker 2  registered",
        "new  topic created",
        "old  config last changed",
    ]
    assert [group.entry(0).is_last_only for group in past.groups] == [True, True, False, True]
    assert "downtime" in past.unknown


async def test_listener_update_is_no_registration() -> None:
    assert (await read(dated(broker=(9e4, 100)))).groups == ()


async def test_hidden_znodes_are_named_as_unknown() -> None:
    tree = dated(new=(300, 300))
    tree.hidden.add("/config/topics/new")
    past = await read(tree)
    assert (past.groups, past.unknown[-1]) == ((), "topics (hidden by a ZooKeeper ACL)")


async def test_change_from_a_clock_that_is_ahead_is_listed_with_a_note() -> None:
    past = await read(dated(broker=(-600, -600)))
    assert past.groups[0].started_at == pytest.approx(time.time() + 600, abs=60)
    assert "ahead" in past.notes[0]
