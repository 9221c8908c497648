from __future__ import annotations

from ktui.adapters.cluster.topics import TopicMap
from ktui.tui.cells.loss_lines import loss_line
from ktui.tui.lists.damage import DamageSearch, Loss
from ktui.tui.lists.slices import at_once
from tests.adapters.cluster.clusters import table, topic


def test_an_offline_partition_is_not_said_to_have_no_running_replica() -> None:
    offline = topic("orders").with_table(table(isr=(2,), leader=-1), None)
    damage = at_once(DamageSearch().find(TopicMap.of([offline])))
    assert loss_line(damage, Loss.OFFLINE, 160)[-1].text.strip() == "cannot be read or written"
