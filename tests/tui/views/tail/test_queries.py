"""The queries that the Records screen builds."""

from __future__ import annotations

from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.views.tail.queries import counting_by


def test_a_count_without_a_field_is_by_key_as_the_prompt_suggests() -> None:
    (field,) = counting_by(TailSpec("orders"), "").query.count_by
    assert field.name == "key"
