from dataclasses import replace

import pytest

from ktui.adapters.cluster.topics import TopicMap, TopicSettings
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.cli.reports.report import table_columns
from ktui.tui.cli.topics.columns import list_columns
from ktui.tui.lists.ordering import have_same_names
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.lists.topic_order import sort_topics
from ktui.tui.text.partition_states import topic_state_text
from ktui.tui.views.topics import rows
from ktui.tui.views.topics.columns import TABLE, TopicSortFacts
from ktui.widgets.tables.columns import lay_out
from ktui.widgets.text.cells import ColumnSpec, plain
from tests.tui.builders import DAY_MS, NOW, SETTINGS, kraft, large, partition, small, topic, without_broker_2
from tests.tui.rate_builders import busy

RATE_UNKNOWN = "?"
BY_PARTITIONS = TABLE.sort("partitions").key_with(TopicSortFacts())
CONTEXT = rows.TopicRowContext({"orders": 12 * 1024**3, "invoices": 0})


def texts(one: rows.Topic, context: rows.TopicRowContext = CONTEXT) -> list[str]:
    return [plain(cell) for cell in rows.topic_row(one, context).cells]


def test_topic_row_shows_the_settings_and_health_of_the_topic() -> None:
    assert texts(topic("orders", 6)) == [
        "orders",
        "6",
        "3",
        "2",
        " ok",
        RATE_UNKNOWN,
        "?",
        "12Gi",
        "?",
        "7d",
        "?",
        "?",
    ]


def test_daily_topic_growth_is_projected_from_the_current_rate() -> None:
    day = [spec.key for spec in rows.COLUMNS].index("day")
    context = rows.TopicRowContext(rates=RateRenderer(busy()))
    assert [texts(topic(name), context)[day] for name in ("orders", "invoices", "other")] == [
        "+31Gi",
        "0",
        "?",
    ]


def test_size_column_distinguishes_an_empty_topic_from_a_topic_of_unknown_size() -> None:
    size = [spec.key for spec in rows.COLUMNS].index("size")
    assert texts(topic("orders"))[size] == "12Gi"
    assert texts(topic("invoices"))[size] == "0"
    assert texts(topic("payments"))[size] == "?"
    assert texts(topic("payments"), rows.TopicRowContext({}, "denied"))[size] == "denied"


def test_topic_row_shows_special_states_such_as_a_pending_deletion() -> None:
    marked = topic("a", is_internal=True, is_deleting=True)
    assert (texts(marked)[0], texts(marked)[4]) == ("a internal", " being deleted")
    queued = "deletion queued: broker 3 is down"
    assert texts(marked, rows.TopicRowContext(deletions={"a": queued}))[0] == f"a internal {queued}"
    assert texts(topic("a", settings=TopicSettings()))[3:8] == ["?", " ok", RATE_UNKNOWN, "?", "?"]
    compacted = TopicSettings(1, DAY_MS, None, "compact")
    assert texts(topic("a", settings=compacted))[9] == "compact"
    both = TopicSettings(1, DAY_MS, None, "compact,delete")
    assert texts(topic("a", settings=both))[9] == "1d compact"
    assert texts(topic("a\x1b[2J"))[0] == "a\\x1b[2J"
    short = topic("a", [partition(0, [1, 2, 3], [1]), partition(1, [1, 2, 3])])
    assert texts(short)[4] == " 1 under min ISR"


def test_rf_1_is_flagged_only_if_the_cluster_has_more_than_one_broker() -> None:
    alone = topic("audit", [partition(0, [1])])
    snapshot = kraft([alone, topic("orders")])
    context = rows.TopicRowContext.from_snapshot(snapshot, ProblemDetector().check(snapshot, now=NOW))
    assert texts(alone, context)[2:5] == ["▲1", "2", " RF 1"]
    assert texts(topic("orders"), context)[2:5] == ["3", "2", " ok"]
    single = replace(snapshot, brokers=snapshot.brokers[:1])
    context = rows.TopicRowContext.from_snapshot(single, ProblemDetector().check(single, now=NOW))
    assert texts(alone, context)[2:5] == ["1", "2", " ok"]


def test_single_replica_topic_has_no_warning_symbol_if_no_problem_is_reported() -> None:
    snapshot = kraft([topic("audit", [partition(0, [1])])])
    context = rows.TopicRowContext.from_snapshot(snapshot, ProblemsSnapshot())
    assert texts(topic("audit", [partition(0, [1])]), context)[2:5] == ["1", "2", " RF 1"]


def test_topic_columns_are_no_wider_than_their_content() -> None:
    calm = kraft([topic("orders")])
    long = kraft([topic("a" * 70), topic("b")])
    assert rows.TopicColumnWidths.from_snapshot(calm) == (8, 6, 6)
    for brokers, label in (((1,), "HEALTH"), ((1, 2), "no spare")):
        fragile = kraft(
            [topic("orders", 1, brokers=brokers, settings=replace(SETTINGS, min_isr=len(brokers)))]
        )
        assert rows.TopicColumnWidths.from_snapshot(fragile).health == len(label)
    assert rows.TopicColumnWidths.from_snapshot(long).name == 70
    outage = without_broker_2(small())
    longest = max(len(topic_state_text(each, None).text) for each in outage.topics)
    assert longest <= rows.TopicColumnWidths.from_snapshot(outage).health < len("1 under-replicated")
    placed = lay_out(rows.columns(24, rows.TopicColumnWidths.from_snapshot(calm)), 300)
    assert placed[-1].start == 120
    assert [column.gap for column in placed].count(2) == 2  # where a number would touch the next text


@pytest.mark.parametrize("is_reversed", [False, True])
def test_topic_list_maps_row_numbers_to_names_and_back_in_both_sort_directions(is_reversed: bool) -> None:
    index = rows.TopicsByName(large(1_000, 3).topics, is_reversed=is_reversed)
    assert index.count == 1_000
    assert index.name_at(0) == ("topic-000999" if is_reversed else "topic-000000")
    for row in (0, 255, 256, 999):
        assert index.row_of(index.name_at(row)) == row
    for absent in ("a", "topic-0000001", "z"):
        assert index.row_of(absent) is None


def test_topic_table_model_finds_rows_by_name() -> None:
    model = rows.TopicRows(rows.TopicsByName(small().topics), CONTEXT)
    assert model.count == 5
    assert model.index_of("orders") == 2
    assert model.row(2).key == "orders"
    assert model.index_of(("orders", 0)) is None


@pytest.mark.parametrize(
    ("column", "is_reversed", "names"),
    [
        ("partitions", False, ["payments", "invoices", "orders", "__consumer_offsets", "audit.log"]),
        ("partitions", True, ["__consumer_offsets", "audit.log", "invoices", "orders", "payments"]),
        ("size", False, ["payments", "orders", "audit.log", "invoices", "__consumer_offsets"]),
        ("health", False, ["orders", "payments", "invoices", "__consumer_offsets", "audit.log"]),
        ("rf", False, ["__consumer_offsets", "audit.log", "invoices", "orders", "payments"]),
    ],
)
def test_topics_are_sorted_by_the_chosen_column(column: str, is_reversed: bool, names: list[str]) -> None:
    snapshot = without_broker_2(small())
    key = TABLE.sort(column).key_with(TopicSortFacts(snapshot.sizes))
    index = run_steps_sync(sort_topics(snapshot.topics, key, is_reversed=is_reversed))
    assert [index.name_at(row) for row in range(index.count)] == names
    assert index.row_of(names[2]) == 2


def test_deleted_topic_keeps_its_row_in_the_sorted_list_and_is_labelled_deleted() -> None:
    topics = small().topics
    index = run_steps_sync(sort_topics(topics, BY_PARTITIONS, is_reversed=False))
    moved = index.over(topics.updated([topic("orders", 50)], ["payments"]))
    assert moved.name_at(0) == "payments"
    assert [plain(cell) for cell in rows.TopicRows(moved, CONTEXT).row(0).cells][4] == " deleted"
    assert moved.row_of("orders") == 2


@pytest.mark.slow
def test_sorting_topics_keeps_only_10_000_rows() -> None:
    index = run_steps_sync(sort_topics(large(12_000, 1).topics, BY_PARTITIONS, is_reversed=False))
    assert index.count == 10_000


def test_two_topic_lists_have_the_same_names_unless_a_topic_was_added_or_removed() -> None:
    topics = large(600, 3).topics
    changed = topics.updated([replace(topic("topic-000003"), is_internal=True)])
    assert run_steps_sync(have_same_names(topics, topics))
    assert run_steps_sync(have_same_names(topics, changed))
    assert not run_steps_sync(have_same_names(topics, topics.updated([topic("topic-000003b")])))
    assert not run_steps_sync(have_same_names(topics, TopicMap()))


def test_topic_row_is_drawn_as_selected_if_its_name_is_in_the_marks_argument() -> None:
    context = rows.TopicRowContext(marks={"orders"})

    assert [rows.topic_row(topic(name), context).marked for name in ("orders", "other")] == [True, False]


@pytest.mark.parametrize("position", [0, 1, len(rows.COLUMNS)])
def test_deleted_row_follows_a_new_column(monkeypatch: pytest.MonkeyPatch, position: int) -> None:
    columns = [*rows.COLUMNS[:position], ColumnSpec("owner", "OWNER", 10), *rows.COLUMNS[position:]]
    monkeypatch.setattr(rows, "COLUMNS", columns)
    cells = zip(columns, map(plain, rows.deleted_topic_row("orders").cells), strict=True)
    assert {column.key: text for column, text in cells if text} == {"name": "orders", "health": " deleted"}


@pytest.mark.parametrize(("brokers", "label"), [((1,), "RF 1"), ((1, 2), "no spare"), ((1, 2, 3), "ok")])
def test_topic_list_has_the_health_of_the_screen(brokers: tuple[int, ...], label: str) -> None:
    orders = topic("orders", 1, brokers=brokers, settings=replace(SETTINGS, min_isr=min(2, len(brokers))))
    snapshot = kraft([orders])
    context = rows.TopicRowContext.from_snapshot(snapshot, ProblemsSnapshot())
    assert (
        texts(orders, context)[4].strip()
        == table_columns(list_columns(snapshot, None))[-1].cell(orders).text
        == label
    )
