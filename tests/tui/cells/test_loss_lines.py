from ktui.adapters.cluster.topics import TopicMap
from ktui.tui.cells.loss_lines import loss_line
from ktui.tui.lists.impact import ImpactLevel, ImpactScanner
from ktui.tui.lists.slices import run_steps_sync
from tests.adapters.cluster.clusters import table, topic


def test_offline_partitions_are_described_as_unavailable_for_reads_and_writes() -> None:
    offline = topic("orders").with_table(table(isr=(2,), leader=-1), None)
    damage = run_steps_sync(ImpactScanner().find(TopicMap.of([offline])))
    assert loss_line(damage, ImpactLevel.OFFLINE, 160)[-1].text.strip() == "cannot be read or written"


def test_narrow_line_states_the_risk_instead_of_naming_one_of_many_topics() -> None:
    topics = TopicMap.of(topic(f"prod.commerce.orders.{number}", isr=(1, 3)) for number in range(40))
    line = loss_line(run_steps_sync(ImpactScanner().find(topics)), ImpactLevel.WRITES_AT_RISK, 76)
    assert "40 topics one more failure blocks" in "".join(run.text for run in line)


def test_topics_at_min_isr_add_up_to_the_count_that_includes_last_replicas() -> None:
    topics = TopicMap.of([topic("orders", 9, isr=(1, 3)), topic("clicks", 13, isr=(1,), min_isr=1)])
    line = loss_line(run_steps_sync(ImpactScanner().find(topics)), ImpactLevel.WRITES_AT_RISK, 76)
    assert "".join(run.text for run in line).split()[3:] == ["22", "orders", "×9", "clicks", "×13"]
