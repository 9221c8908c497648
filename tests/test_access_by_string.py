"""Members that the source names in a string, where a rename would select a fallback instead of raising an error."""

import ast
from dataclasses import fields
from functools import cached_property
from pathlib import Path

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.topics import TopicChunk, TopicMap
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.recordings.stored_names import NEVER_WRITTEN
from ktui.tui.cli.help_pages import CommandGroup

ROOT = Path(__file__).parents[1]
FIELDS = sorted(NEVER_WRITTEN, key=str)
CACHED_PROPERTIES = [
    (LiveCluster, "log_level_timers"),
    *((TopicChunk, name) for name in ("names", "partition_ends", "health", "shares")),
    (TopicMap, "shares"),
]
"""The properties whose values are looked up or stored in an instance's `__dict__`."""
PRIVATE_NAMES_OF_LIBRARIES = {
    "_attach", "_close_messages_no_wait", "_compositor", "_exception", "_fields", "_flag_needs_value",
    "_notifications", "_timeout_time", "_unnotify",
}  # fmt: skip


def test_a_pool_its_links_and_its_siblings_share_one_traffic_limit() -> None:
    pool = BrokerPool(())
    links = pool.link(1, Lane.READ, timeout_s=1), pool.bootstrap_link(Lane.READ, timeout_s=1)
    assert all(owner.gate is pool.gate for owner in (pool, pool.sibling(), *links))


@pytest.mark.parametrize(("owner", "name"), FIELDS)
def test_field_exists(owner: type, name: str) -> None:
    assert name in {field.name for field in fields(owner)}


@pytest.mark.parametrize(("owner", "name"), CACHED_PROPERTIES)
def test_cached_property_exists(owner: type, name: str) -> None:
    assert isinstance(vars(owner)[name], cached_property)


def test_command_group_has_aliases() -> None:
    """`cli/guesses/commands.py` cannot import the class, which imports that package."""
    assert vars(CommandGroup("topic"))["aliases"] == {}


@pytest.mark.slow
def test_only_private_members_of_libraries_are_looked_up_by_string() -> None:
    names = {
        name.value
        for package in ("adapters", "tui", "widgets")
        for path in (ROOT / package).rglob("*.py")
        if "attr(" in (source := path.read_text(encoding="utf-8"))
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") in ("getattr", "hasattr")
        if isinstance(name := node.args[1], ast.Constant)
    }
    private = {name for name in names if name.startswith("_") and not name.startswith("__")}
    assert private == PRIVATE_NAMES_OF_LIBRARIES
