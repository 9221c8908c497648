"""Screens, commands and metrics report the same partition states and totals for the same snapshot."""

import re
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.served_topics import ServedTopics
from ktui.adapters.cluster.topics import Topic, TopicSettings
from ktui.adapters.groups.log_offsets import LeaderRanges
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.adapters.watch.metrics.exporter import _build_page
from ktui.adapters.watch.metrics.text import compress_page, response_pieces
from ktui.tui.cells.partition_cells import isr_cell
from ktui.tui.cli.reports.printer import column_lines
from ktui.tui.cli.status.json import status_document, unhealthy_partitions
from ktui.tui.cli.status.problems import problem_list_lines
from ktui.tui.cli.topics.columns import list_columns
from ktui.tui.cli.topics.json import describe_document, topic_document
from ktui.tui.cli.topics.reading import TopicListOptions
from ktui.tui.cli.topics.text import describe_lines
from ktui.tui.problems.verdict import health_verdict
from ktui.widgets.text.cells import Tone
from tests.tui.builders import NOW, broker, kraft, partition, topic
from tests.tui.harness import console

UNDER_REPLICATED = r"under_replicated_partition\{.*\} (\d)"


def with_dead(snapshot: ClusterSnapshot, *dead: int) -> ClusterSnapshot:
    brokers = tuple(
        replace(each, state=BrokerState.MISSING) if each.id in dead else each for each in snapshot.brokers
    )
    served = ServedTopics().follow(snapshot.topics, dead)
    return replace(snapshot, brokers=brokers, topics=served, reported_topics=snapshot.topics)


def broker_2_down() -> ClusterSnapshot:
    """Return 7 partitions, of which 6 are under-replicated, 5 are at min ISR and 2 have one replica left."""
    topics = [
        topic("orders", [partition(index, (1, 2, 3)) for index in range(3)], settings=TopicSettings(2)),
        topic("clicks", [partition(index, (1, 2)) for index in range(2)], settings=TopicSettings(1)),
        topic("logs", [partition(0, (1, 2, 3)), partition(1, (1, 3))], settings=TopicSettings(1)),
    ]
    return with_dead(kraft(topics), 2)


def moving(isr: tuple[int, ...]) -> Topic:
    """Return a topic that is moving from brokers 1 and 2 to brokers 1 and 3."""
    return topic("clicks", [partition(0, (1, 3, 2), isr)], moving=(0,), settings=TopicSettings(1))


def stalled() -> ClusterSnapshot:
    brokers = (broker(1), broker(2, silent_since=NOW - 20), broker(3))
    orders = topic("orders", [partition(0, (1, 2, 3)), partition(1, (1, 3))])
    return kraft([orders], brokers=brokers, controller=None, quorum=None, has_no_controller=True)


def metrics(snapshot: ClusterSnapshot) -> str:
    page = _build_page(ClusterState(snapshot), LeaderRanges({}, {}), NOW, set())
    return b"".join(piece.text() for piece in response_pieces([compress_page(page, "c")])).decode()


def listed_states(snapshot: ClusterSnapshot) -> list[str]:
    _, *rows = column_lines(list_columns(snapshot, None), snapshot.topics, is_coloured=False)
    return [re.split(" {2,}", row)[-1] for row in rows]


def described_states(snapshot: ClusterSnapshot) -> list[str]:
    (only,) = snapshot.topics
    _, _, *rows = describe_lines(snapshot, only, TopicDetails(), is_coloured=False)
    return [re.split(" {2,}", row)[-1] for row in rows]


@pytest.mark.slow
async def test_screens_agree_on_the_number_of_under_replicated_partitions() -> None:
    async with console(broker_2_down()) as ui:
        for keys in (["1"], ["2"], ["5"]):
            await ui.press(*keys)
            await ui.until(lambda: "last replica" in ui.text)
            counts = re.findall(r"(under-replicated|at min ISR|last replica) {2,}(\d+)   ", ui.text)
            assert counts == [("under-replicated", "6"), ("at min ISR", "5"), ("last replica", "2")], keys


def test_status_text_and_json_agree_on_the_under_replicated_and_at_min_isr_counts() -> None:
    snapshot = broker_2_down()
    text = "\n".join(problem_list_lines(ProblemDetector().check(snapshot, now=NOW), NOW, limit=None))
    counts = status_document(snapshot, limit=None)["counts"]
    assert (counts["under_replicated"], counts["at_min_isr"]) == (6, 5)
    assert re.findall(r"(\d+) (?:partitions )?(?:at min ISR|under-replicated)", text) == ["5", "6"]


def test_status_labels_a_broker_outage_that_leaves_partitions_at_min_isr_as_a_warning() -> None:
    _, _, row, _ = problem_list_lines(ProblemDetector().check(broker_2_down(), now=NOW), NOW, limit=None)
    assert row.split()[0] == "warning"


def test_metrics_exporter_reports_the_same_partition_totals_as_status() -> None:
    totals = dict(re.findall(r'ktui_partitions\{.*state="([\w-]+)".*\} (\d+)', metrics(broker_2_down())))
    assert totals == {
        "offline": "0", "under-min-isr": "0", "stalled": "0", "at-min-isr": "5", "under-replicated": "6",
        "reassigning": "0",
    }  # fmt: skip


def test_header_totals_the_under_min_isr_partitions_across_all_dead_brokers() -> None:
    rows = [partition(index, (1, 2 if index < 4 else 3)) for index in range(7)]
    snapshot = with_dead(kraft([topic("a", rows[:5]), topic("b", [replace(rows[6], index=0)])]), 2, 3)
    header = health_verdict(snapshot, ProblemDetector().check(snapshot, now=NOW))
    assert header.words == "broker 2 is down: 6 partitions are under min ISR (+1 more)"


@pytest.mark.slow
async def test_healthy_reassignment_is_never_shown_as_under_replicated() -> None:
    clicks = moving(isr=(1, 2))
    snapshot = kraft([clicks])
    status = status_document(snapshot, limit=None)
    assert (status["counts"]["under_replicated"], status["problems_total"]) == (0, 0)
    assert not any(map(TopicListOptions(under_replicated=True).wants, unhealthy_partitions(snapshot)))
    listed = topic_document(snapshot, Stalls.from_snapshot(snapshot), None, clicks)
    assert (listed["health"], listed["state"]) == ("ok", "reassigning")
    assert (listed_states(snapshot), described_states(snapshot)) == (["1 reassigning"], ["reassigning"])
    assert re.findall(UNDER_REPLICATED, metrics(snapshot)) == ["0"]
    async with console(snapshot) as ui:
        await ui.press("4")
        assert ui.line_with("clicks").endswith("reassigning")


def test_isr_is_highlighted_during_a_reassignment_only_if_an_original_replica_is_lagging() -> None:
    topics = (moving(isr=(1, 2)), moving(isr=(1,)))
    tones = [isr_cell(partition_at(one.table, 0), topic=one).tone for one in topics]
    assert tones == [Tone.MUTED, Tone.WARN]


def test_partition_being_reassigned_is_under_replicated_if_an_original_replica_is_lagging() -> None:
    clicks = replace(moving(isr=(1,)), adding=((0, (3,)),))
    snapshot = kraft([clicks])
    (problem,) = ProblemDetector().check(snapshot, now=NOW).counted_problems
    assert (
        problem.impact.under_replicated
        == status_document(snapshot, limit=0)["counts"]["under_replicated"]
        == 1
    )
    assert re.findall(UNDER_REPLICATED, metrics(snapshot)) == ["1"]


@pytest.mark.slow
async def test_console_and_cli_commands_all_report_a_partition_whose_writes_are_stalled() -> None:
    snapshot = stalled()
    assert (listed_states(snapshot), described_states(snapshot)) == (["1 stalled"], ["writes stalled", "ok"])
    assert status_document(snapshot, limit=None)["counts"]["stalled"] == 1
    document = describe_document(snapshot, [(each, TopicDetails()) for each in snapshot.topics])
    assert document["metadata_frozen"]
    assert [row["state"] for row in document["topics"][0]["partitions"]] == ["stalled", "ok"]
    async with console(snapshot) as ui:
        for keys in (["3", "z"], ["4", "z"], ["5", "tab"], ["tab"]):
            await ui.press(*keys)
            await ui.until(lambda: re.search(r"orders.*stalled|stalled +orders", ui.text))


def test_a_topic_that_is_being_deleted_is_neither_offline_nor_stalled() -> None:
    rows = [replace(partition(0, (1, 2, 3)), leader=-1), partition(1, (1, 2, 3))]
    snapshot = replace(stalled(), topics=kraft([replace(topic("old", rows), is_deleting=True)]).topics)
    assert described_states(snapshot) == ["being deleted", "being deleted"]
    counts = status_document(snapshot, limit=None)["counts"]
    assert (counts["offline"], counts["stalled"]) == (0, 0)


@pytest.mark.slow
async def test_problems_screen_reopens_on_its_first_tab() -> None:
    brokers = (broker(1), broker(2, silent_since=NOW - 20), broker(3))
    async with console(kraft([topic("a", [partition(0, (1, 3))])], brokers=brokers)) as ui:
        await ui.press("5", "tab", "tab")
        assert "none" not in ui.lines[2]
        assert ui.lines[2].split()[-6:] == ["all", "2", "by", "topic", "[by", "partition]"]
        await ui.press("1", "5")
        await ui.until(lambda: "broker 2 is not responding" in "\n".join(ui.lines[3:]))
        assert "[all 2]" in ui.lines[2]
        assert ui.lines[2].startswith("1 problem, 1 note")
