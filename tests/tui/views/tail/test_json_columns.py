"""Shared JSON fields become columns if they fit, and the other fields are shown as text."""

from __future__ import annotations

import pytest

from ktui.tui.views.tail.json_columns import JsonColumns, choose_columns, parse_json_object
from ktui.widgets.text.cells import plain

VALUE = '{"id":"k%d","amount":%d.50,"state":"ok","note":"%s"}'


def columns_for(
    count: int, width: int, note: str = "some words that are longer than any column may be"
) -> JsonColumns:
    return choose_columns([(f"k{n}", parse_json_object(VALUE % (n, n, note))) for n in range(count)], width)


def shown(columns: JsonColumns, text: str) -> str:
    content = parse_json_object(text)
    assert content is not None
    return plain(columns.cells(content, "k3"))


def test_json_fields_without_their_own_column_are_shown_at_the_end_of_the_row() -> None:
    columns = columns_for(4, 80)
    assert [column.title for column in columns.columns] == ["amount", "state"]
    assert shown(columns, VALUE % (3, 3, "n")) == '  3.50  ok     {note: "n"}'
    assert shown(columns, VALUE % (4, 4, "n")) == '  4.50  ok     {id: "k4", note: "n"}'


def test_no_json_columns_are_shown_if_the_records_have_no_fields_in_common() -> None:
    assert not choose_columns(
        [("a", parse_json_object("plain")), ("b", None), ("c", parse_json_object('{"a":1}'))], 80
    )


def test_last_json_column_is_dropped_if_wider_values_leave_no_room_for_it() -> None:
    columns = columns_for(4, 15)
    wide = columns.widened([parse_json_object('{"amount":123456789,"state":"delivered"}') or {}], 15)
    assert [column.title for column in wide.columns] == ["amount"]
    assert shown(wide, VALUE % (3, 3, "n")).split() == ["3.50"]


def test_operation_of_a_single_debezium_event_gets_a_column() -> None:
    event = parse_json_object(
        '{"before":null,"after":{"id":7,"name":"Ada"},"source":{"version":"3.0.8","connector":"mysql",'
        '"db":"shop","table":"customers"},"op":"c","ts_ms":1798000000000}'
    )
    titles = [column.title for column in choose_columns([("k", event)], 42).columns]
    assert titles == ["before", "after.id", "name", "version", "db", "op"]


@pytest.mark.parametrize(("opening", "closing"), [("[", "]"), ('{"a":', "}")])
def test_deeply_nested_json_is_cut_short(opening: str, closing: str) -> None:
    deep = f'{{"id":"k3","deep":{opening * 1_200}1{closing * 1_200}}}'
    assert "…" in shown(columns_for(4, 80), deep)
