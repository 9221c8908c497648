from pathlib import Path

import pytest

from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.encoding.topic_encoders import load_file_encoders
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import RecordTooLargeError, record_size_limit
from ktui.tui.dialogs.records.new_record import VALUE_KINDS, build_record


def test_produce_form_encodes_the_value_with_the_avro_schema_file_configured_for_the_topic(
    tmp_path: Path,
) -> None:
    (tmp_path / "a.avsc").write_text(
        '{"type": "record", "name": "A", "fields": [{"name": "id", "type": "int"}]}'
    )
    encoders = load_file_encoders([SchemaFile("orders", str(tmp_path / "a.avsc"))], "orders")
    values = {"key": "k", "kind": VALUE_KINDS[0], "value": '{"id": 7}', "headers": "", "partition": ""}
    assert build_record(values, encoders) == NewRecord(b"\x0e", b"k", number=0)
    with pytest.raises(ValueError, match="id: expected int, got true"):
        build_record({**values, "value": '{"id": true}'}, encoders)


def test_produce_form_rejects_an_oversized_record_and_states_the_size_limit() -> None:
    values = {"key": "k", "kind": VALUE_KINDS[0], "value": "v" * 200, "headers": "", "partition": ""}
    with pytest.raises(
        RecordTooLargeError, match=r"^a record of 271 bytes is too large, even .* at most 70 "
    ):
        record_size_limit("orders", 70, 0).check(build_record(values))
