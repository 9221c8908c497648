from __future__ import annotations

from ktui.adapters.cluster.topics import TopicMap
from ktui.tui.cells.loss_lines import loss_line
from ktui.tui.lists.impact import ImpactLevel, ImpactScanner
from ktui.tui.lists.slices import run_steps_sync
from tests.adapters.cluster.clusters import table, topic


def test_offline_partitions_are_described_as_unavailable_for_reads_and_writes() -> None:
    offline = topic("orders").with_table(table(isr=(2,), leader=-1), None)
    damage = run_steps_sync(ImpactScanner().find(TopicMap.of([offline])))
    assert loss_line(damage, ImpactLevel.OFFLINE, 160)[-1].text.strip() == "cannot be read or written"
