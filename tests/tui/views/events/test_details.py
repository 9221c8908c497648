from datetime import UTC

from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.events.details import entry_lines, event_group_lines
from ktui.tui.views.events.rows import EventTimeFormat
from ktui.widgets.text.cells import plain
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic, without

TIME_FORMAT = EventTimeFormat(TimeFormatter(is_utc=True, zone=UTC), 1_041.0)


def lines(scripted: ScriptedCluster, height: int) -> list[str]:
    shown = event_group_lines(scripted.reducer.timeline.view.groups[-1], TIME_FORMAT, 80, height)
    return [plain(line).rstrip(" ─") for line in shown]


def after_broker_failure() -> ScriptedCluster:
    scripted = ScriptedCluster()
    scripted.load(topic("orders"))
    scripted.apply(scripted.brokers(1, 3))
    scripted.apply(scripted.topics(without(topic("orders"), 2)))
    return scripted


def test_event_group_details_list_the_cause_before_its_effects() -> None:
    shown = lines(after_broker_failure(), 20)
    assert shown[0] == "─ broker 2 down  1 leader moved, 3 ISR shrinks, ongoing for 41s"
    assert shown[1] == "   ≈00:16:40.000  broker 2        down"
    assert shown[2] == "   ≈00:16:40.000  orders-1        leader 2 → 1  epoch 1"
    assert len(shown) == 6


def test_event_group_details_are_truncated_to_the_available_height() -> None:
    shown = lines(after_broker_failure(), 4)
    assert (len(shown), shown[-1]) == (4, "   and 3 more")


def test_event_group_details_are_empty_if_the_group_has_only_one_event() -> None:
    scripted = ScriptedCluster()
    scripted.load(topic("orders"))
    scripted.wait(30)
    scripted.apply(scripted.topics(topic("new")))
    assert lines(scripted, 20) == []


def test_event_details_wrap_a_long_topic_name_instead_of_truncating_it() -> None:
    scripted = ScriptedCluster()
    name = "long." * 20 + "end"
    scripted.load(topic("orders"))
    scripted.apply(scripted.topics(topic(name)))
    shown = entry_lines(scripted.reducer.timeline.view.groups[-1].entry(0), TIME_FORMAT, 80)
    assert max(len(plain(line)) for line in shown) <= 80
    assert name in "".join(plain(line).strip() for line in shown)
