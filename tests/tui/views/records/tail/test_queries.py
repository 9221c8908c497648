"""The queries that the Records screen builds."""

from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.views.records.tail.queries import counting_by


def test_count_command_groups_records_by_key_if_no_field_is_given() -> None:
    (field,) = counting_by(TailSpec("orders"), "").query.count_by
    assert field.name == "key"
