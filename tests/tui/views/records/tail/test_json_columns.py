"""The fields that differ become columns, and the other fields are shown as text."""

import json
from collections.abc import Sequence
from itertools import pairwise

import pytest

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.record import Record
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.records.tail.column_choice import choose_columns
from ktui.tui.views.records.tail.json_columns import JsonColumns, Row, parse_json_object
from ktui.tui.views.records.tail.lines import TailLineFormatter
from ktui.tui.views.records.tail.row_fields import fields_in_filter
from ktui.widgets.text.cells import plain
from tests.tui.scripted_tail import record
from tests.tui.views.records.tail.envelopes import KEY, STATES, cloud_event, debezium, flat, history, nested


def row(content: object, key: str = "k3") -> Row:
    return Row.of(
        "orders", key, parse_json_object(content if isinstance(content, str) else json.dumps(content)), {}
    )


def titles(columns: JsonColumns) -> list[str]:
    return [column.title for column in columns.columns]


def table(records: Sequence[Record], width: int = 78, where: str = "") -> list[list[str]]:
    """Return the heading and the rows, without the time, partition, offset and key."""
    formatter = TailLineFormatter(Decoder(), TimeFormatter(), width, 0.0)
    formatter.filter_fields = fields_in_filter(parse_filter(where, 0))
    formatter.widen(records)
    return [plain(line).split()[4:] for line in (formatter.heading(), *map(formatter.line, records))]


PAYMENTS = [
    row({"id": f"k{n}", "amount": n + 0.5, "state": "ok", "code": "ab"[n % 2]}, f"k{n}") for n in range(4)
]


@pytest.mark.parametrize("count", [2, 3])
@pytest.mark.parametrize("envelope", [flat, cloud_event, debezium, nested])
def test_history_of_a_key_shows_the_field_that_changes_at_80_columns(envelope, count: int) -> None:
    heading, *rows = table(history(envelope)[:count])
    assert all(state in cells for state, cells in zip(STATES, rows, strict=False))
    assert not {"specversion", "total", "currency", "version", "producer"} & set(heading)


def test_old_row_of_a_change_event_does_not_displace_the_new_row() -> None:
    states = [{"carrier": state.lower(), "status": state} for state in STATES]
    updates = [row({"before": old, "after": new, "op": "u"}) for old, new in pairwise(states)]
    assert titles(choose_columns(updates, 40)) == ["after.carrier", "after.status"]


def test_ids_and_times_come_last_and_long_values_lose_their_shared_prefix() -> None:
    heading, first, *_ = table(history(cloud_event), 160)
    assert heading == ["type", "status", "id", "time"]
    assert (first[:2], first[3]) == (["…OrderNew", "NEW"], "…18:07:20Z")


def test_topics_with_different_envelopes_each_show_what_changes() -> None:
    records = [*history(cloud_event), *(each._replace(topic="audit") for each in history(nested))]
    heading, *rows = table(records, 100)
    assert heading[:3] == ["type", "data.status", "progress.status"]
    assert all(state in cells for state, cells in zip(STATES * 2, rows, strict=True))


def test_tombstones_do_not_prevent_columns() -> None:
    assert table([*history(flat), record(973, KEY, None)])[0][0] == "status"


@pytest.mark.parametrize(
    ("where", "title", "value"),
    [
        (".data.currency=EUR", "currency", "EUR"),
        ("..total>5", "total", "8.5"),
        ("header.app=4.1", "app", "4.1"),
    ],
)
def test_field_that_the_filter_names_comes_first_even_if_it_is_constant(
    where: str, title: str, value: str
) -> None:
    records = [each._replace(headers=(("app", b"4.1"),)) for each in history(cloud_event)]
    heading, first, *_ = table(records, where=where)
    assert (heading[0].lstrip("."), first[0]) == (title, value)
    assert "status" in heading


def test_constant_field_and_copy_of_the_key_appear_only_in_a_row_where_they_differ() -> None:
    columns = choose_columns(PAYMENTS, 80)
    assert titles(columns) == ["amount", "code"]
    assert plain(columns.cells(PAYMENTS[3])).split() == ["3.5", "b"]
    odd = row({"id": "k4", "amount": 4, "state": "failed", "code": "a", "note": "n"})
    assert plain(columns.cells(odd)) == '     4  a     {id: "k4", state: "failed", note: "n"}'


def test_constant_fields_are_shown_if_nothing_differs() -> None:
    assert titles(choose_columns([row({"a": "x", "b": 1})] * 3, 80)) == ["a", "b"]


def test_field_that_appears_later_counts_as_a_difference() -> None:
    rows = [row({"a": "x"}), row({"a": "x", "carrier": "DHL"}), row({"a": "x", "carrier": "DHL"})]
    assert titles(choose_columns(rows, 80)) == ["carrier"]


def test_timestamp_does_not_take_the_space_of_fields_that_few_records_share() -> None:
    rows = [row({"at": 1_798_000_000_000 + n, "v": 1, name: "x"}) for n, name in enumerate("abc")]
    assert plain(choose_columns(rows, 24).cells(rows[1])).startswith('{b: "x"')


def test_no_columns_are_shown_if_most_values_are_not_json() -> None:
    assert not choose_columns([row("plain"), row(""), row({"a": 1})], 80)


def test_last_column_is_dropped_if_wider_values_leave_no_room_for_it() -> None:
    wide = choose_columns(PAYMENTS, 15).widened([row({"amount": 123456789, "code": "delivered"})], 15)
    assert titles(wide) == ["amount"]
    assert plain(wide.cells(PAYMENTS[3])).split() == ["3.5"]


def test_record_without_any_of_the_columns_is_shown_as_text() -> None:
    assert plain(choose_columns(PAYMENTS, 15).cells(row({"refund": "full"}))) == '{refund: "full"}'


def test_later_value_without_the_shared_prefix_is_shown_whole() -> None:
    columns = choose_columns([row({"type": f"com.shop.orders.{name}"}) for name in ("Paid", "Sent")], 80)
    other = row({"type": "org.bank.Refund"})
    assert plain(columns.widened([other], 80).cells(other)) == "org.bank.Refund"


def test_operation_of_a_single_debezium_event_gets_a_column() -> None:
    assert {"op", "status"} <= set(titles(choose_columns([row(debezium(0))], 42)))


@pytest.mark.parametrize(("opening", "closing"), [("[", "]"), ('{"a":', "}")])
def test_deeply_nested_json_is_cut_short(opening: str, closing: str) -> None:
    deep = row(f'{{"id":"k3","deep":{opening * 1_200}1{closing * 1_200}}}')
    assert "…" in plain(choose_columns(PAYMENTS, 80).cells(deep))
