from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.connectors.model import FAILED, Connector, ConnectorsSnapshot
from ktui.adapters.groups.model import LagStatus
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.views.groups.topic_consumers import ConsumerIndexer
from ktui.tui.views.topics.details import MAX_UNHEALTHY_SCANNED, TopicDetailContext, topic_lines
from ktui.widgets.text.cells import plain
from tests.tui.builders import partition, topic
from tests.tui.group_builders import detail, listed, part, view
from tests.tui.rate_builders import busy

STATES = BrokerStates.from_brokers((), is_loaded=True)
NAMES = ("a", "b", "c", "d", "e")
READ = view(
    *map(listed, NAMES),
    details={
        name: detail(name, part(0, 10, 2_603, status=LagStatus.STALLED), part(1, 0, 7, topic="other"))
        for name in NAMES
    },
)
STUCK = ProblemsSnapshot((Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="d"), Severity.RED),))
CONTEXT = TopicDetailContext(
    STATES, run_steps_sync(ConsumerIndexer().update(READ, STUCK)), READ, RateRenderer(busy())
)


def texts(of: Topic, width: int, height: int, around: TopicDetailContext = CONTEXT) -> Sequence[str]:
    return [plain(line).rstrip() for line in topic_lines(of, around, width, height)]


@pytest.mark.slow
def test_topic_details_count_all_unhealthy_partitions_even_if_only_a_few_are_listed() -> None:
    lost = topic(
        "orders", [partition(index, [2], [2], leader=-1) for index in range(3 * MAX_UNHEALTHY_SCANNED)]
    )
    lines = texts(lost, 120, 12)
    assert "consumed by d, a, b and 2 more" in lines[0]
    assert len(lines) == 12
    assert lines[-1].strip() == f"and {3 * MAX_UNHEALTHY_SCANNED - 9:,} more"


def test_healthy_topic_details_list_consumer_groups_with_their_lag() -> None:
    lines = texts(topic("orders", 3), 80, 14)
    assert lines[0].startswith("─ orders  3 partitions, retention 7d, min ISR 2 ─")
    assert lines[1].split()[:2] == ["GROUP", "STATUS"]
    assert lines[2].split()[:2] == ["✕", "d"]
    assert "2,593" in lines[2]
    assert lines[7] == ""
    assert lines[8].split()[:2] == ["PART", "LEADER"]
    assert len(lines) == 12


def test_details_panel_says_how_many_groups_and_partitions_were_omitted() -> None:
    lines = texts(topic("orders", 60), 80, 10)
    assert lines[5].strip() == "and 2 more groups"
    assert len(lines) <= 10
    assert lines[-1].strip() == "and 59 more"


def test_topic_details_show_a_throughput_chart_beside_the_groups_in_a_wide_terminal() -> None:
    lines = texts(topic("orders", 3), 160, 30)
    assert "Messages per second" in lines[1]
    assert lines[1].index("GROUP") > 80
    idle = texts(topic("invoices", 3), 160, 30)
    assert idle[1].strip() == "No consumer groups."


def test_topic_details_say_that_consumer_groups_are_unknown_until_they_are_loaded() -> None:
    assert "Consumer groups unknown." in texts(topic("orders"), 80, 12, TopicDetailContext(STATES))[1]


def test_details_panel_shows_which_connectors_write_to_the_topic() -> None:
    source = Connector("from-db", "source", "RUNNING", "w", topics=("orders",))
    failed = replace(source, name="from-erp", state=FAILED)
    sink = replace(source, name="to-s3", kind="sink")
    around = replace(CONTEXT, connectors=ConnectorsSnapshot((source, failed, sink)))
    lines = [line.strip() for line in texts(topic("orders", 3), 80, 20, around) if "Written" in line]
    assert lines == ["Written by connector from-erp, which has failed", "Written by connector from-db"]


def test_details_panel_counts_the_groups_if_it_has_no_room_for_their_table() -> None:
    assert texts(topic("orders", 3), 80, 4)[1].strip() == "5 consumer groups"
