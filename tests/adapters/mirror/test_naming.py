"""The names of a flow's copies and internal topics."""

import pytest

from ktui.adapters.cluster.mirror_topics import flow_topics
from ktui.adapters.mirror.evidence import CopiedOffset, IncomingFlow
from ktui.adapters.mirror.naming import find_naming
from tests.tui.builders import kraft, topic

TOPICS = ("orders", "_audit", "devices.heartbeats")


@pytest.mark.parametrize("prefix", ["eu.", "eu_", "eu--", ""])
def test_copies_are_found_from_the_positions_whatever_the_separator(prefix):
    copies = {name: prefix + name for name in TOPICS}
    copies["devices.heartbeats"] = f"{prefix or 'eu.'}devices.heartbeats"
    target = kraft(
        [topic(name) for name in sorted({*TOPICS, *copies.values(), prefix + "heartbeats"})]
    ).topics
    positions = {(name, 0): CopiedOffset(1, 1) for name in (*TOPICS, "heartbeats", "us.heartbeats")}
    assert find_naming(target, "eu", IncomingFlow(positions), {}, ("eu", "us")).copies == copies


@pytest.mark.parametrize("separator", [".", "_", "-", "__"])
def test_internal_topics_are_recognized_with_a_custom_separator(separator):
    defaults = "mm2-offset-syncs.eu-1.internal", "eu-1.checkpoints.internal", "eu-1.heartbeats"
    names = [name.replace(".", separator) for name in defaults]
    found = flow_topics(kraft([topic(name) for name in (*names, *TOPICS)]).topics)
    assert {one.name: one.alias for one in found} == dict.fromkeys(names, "eu-1")
