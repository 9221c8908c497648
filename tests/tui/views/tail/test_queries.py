"""The queries that the Records screen builds."""

from __future__ import annotations

from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.views.tail.queries import counting_by


def test_record_count_without_a_field_groups_by_key() -> None:
    (field,) = counting_by(TailSpec("orders"), "").query.count_by
    assert field.name == "key"
