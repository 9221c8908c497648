from typing import Any

from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.polling.topic_details import TopicDetails
from ktui.tui.text import setting_rows as configuration
from ktui.tui.views.partitions.rows import PartitionRowContext
from ktui.tui.views.topics.page.partition_rows import COLUMNS, TopicPartitionRows
from ktui.tui.views.topics.page.summary import summary_lines, title
from ktui.widgets.text.cells import plain
from tests.tui.builders import kraft, partition, small, topic
from tests.tui.views.topics.page.summary_values import value

SHORT = topic("orders", [partition(0, [1, 2, 3], [1, 2]), partition(1, [1, 2, 3], [], leader=-1)])


def texts(lines: Any) -> list[str]:
    return [plain(line) for line in lines]


def test_summary_of_a_healthy_topic_shows_its_size_and_main_settings() -> None:
    snapshot = small()
    orders = snapshot.topics.get("orders")
    assert orders is not None
    assert plain(title(orders, snapshot)) == "orders  ID AAECAwQFBgcICQoLDA0ODw"
    assert texts(summary_lines(snapshot, orders)) == [
        "6 partitions   RF 3   min ISR 2   size 12 GiB   retention 7d   cleanup delete",
        "ok   all partitions have a leader and are fully replicated",
    ]


def test_topic_summary_omits_retention_for_a_compact_only_topic() -> None:
    for policy, kept in {
        "compact": "cleanup compact",
        "compact,delete": "retention 7d   cleanup compact,delete",
    }.items():
        settings = TopicSettings(min_isr=1, retention_ms=604_800_000, cleanup_policy=policy)
        one = topic("state", 1, settings=settings)
        assert plain(summary_lines(kraft([one]), one)[0]).endswith(f"size ?   {kept}")


def test_config_values_are_formatted_with_readable_units() -> None:
    expected = {
        ("retention.ms", "604800000"): "7d",
        ("retention.ms", "-1"): "no limit",
        ("flush.ms", "9223372036854775807"): "no limit",
        ("segment.bytes", "67108864"): "64 MiB",
        ("segment.ms", "604800001"): "",
        ("index.interval.bytes", "100"): "",
        ("local.retention.ms", "-2"): "",
        ("compression.type", "producer"): "",
        ("flush.messages", "10000"): "",
    }
    assert {
        (name, value): configuration.format_config_units(name, value) for name, value in expected
    } == expected


def test_topic_summary_counts_the_unhealthy_partitions() -> None:
    assert plain(summary_lines(kraft([SHORT]), SHORT)[1]) == "1 offline   1 at min ISR   2 under-replicated"


def test_topic_summary_shows_unknown_values_as_question_marks() -> None:
    bare = topic("a\x07", 1, settings=TopicSettings(), id=None, is_deleting=True)
    assert plain(title(bare, kraft([bare]))) == "a\\x07  being deleted"
    assert plain(summary_lines(kraft([bare]), bare)[0]) == (
        "1 partition   RF 3   min ISR ?   size ?   retention ?   cleanup ?"
    )


def test_partition_rows_show_offsets_once_they_are_known() -> None:
    context = PartitionRowContext(with_topic=False)
    keys = [spec.key for spec in COLUMNS]
    before = TopicPartitionRows(SHORT, context, None)
    assert before.count == 2
    assert before.index_of(1) == 1
    assert before.index_of(2) is None
    assert [plain(cell) for cell in before.row(0).cells][-3:] == ["?", "?", "?"]
    details = TopicDetails({0: 10}, {0: 1_234_567}, {1: (3,)})
    rows = TopicPartitionRows(SHORT, context, details)
    shown = dict(zip(keys, map(plain, rows.row(0).cells), strict=True))
    assert (shown["partition"], shown["end"], shown["start"], shown["eligible"]) == (
        "0",
        "1,234,567",
        "10",
        "-",
    )
    assert [plain(cell) for cell in rows.row(1).cells][-3:] == ["?", "?", "3"]


def test_topic_configuration_lists_overrides_first_and_hides_secrets() -> None:
    values = [
        value("a.default", "1", ConfigSource.DEFAULT),
        value("z.own", "x\x1b", ConfigSource.TOPIC),
        value("b.file", "", ConfigSource.STATIC),
        value("c.secret", None, ConfigSource.BROKER, secret=True),
        value("d.unknown", None, ConfigSource.UNKNOWN),
    ]
    rows = configuration.config_rows(values, lambda name: True)
    assert [[plain(cell) for cell in row.cells] for row in rows] == [
        ["z.own", "x\\x1b", "this topic"],
        ["a.default", "1", "default"],
        ["b.file", "(empty)", "server.properties"],
        ["c.secret", "***", "this broker"],
        ["d.unknown", "?", "?"],
    ]
    assert [row.key for row in configuration.config_rows(values, lambda name: "secret" in name)] == [
        "c.secret"
    ]
