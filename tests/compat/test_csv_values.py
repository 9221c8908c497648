"""The released conversion of config values for CSV."""

from __future__ import annotations

from ktui.tui.exports import csv_table


def test_csv_export_writes_negative_config_values_as_numbers() -> None:
    convert = csv_table.config_csv_value  # type: ignore[attr-defined]
    assert [convert(value) for value in ("-1", "1", "-x", None)] == [-1, "1", "-x", None]
