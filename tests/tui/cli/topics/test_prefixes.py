from dataclasses import replace

from ktui.adapters.cluster.model import DiskSizes, ReadFailure
from ktui.tui.cli.reports.report import table_columns
from ktui.tui.cli.topics.prefixes import prefixes_report
from tests.tui.builders import kraft, topic


def test_size_with_an_unknown_part_is_a_lower_bound_and_a_gap_if_a_read_failed() -> None:
    snapshot = kraft(map(topic, ("a.1", "a.2", "b.1")), sizes=DiskSizes(by_topic={"a.1": 2048}))
    failed = replace(snapshot, faults=(ReadFailure("log dirs", "broker 3", "timed out", 1.5),))
    report = prefixes_report(failed, None, excludes_internal=False)
    documents = [report.document(row) for row in report.rows]
    assert [[each[column.field] for column in report.columns] for each in documents] == [
        ["a.", 2, 6, "ok", 2048, True],
        ["b.", 1, 3, "ok", None, False],
    ]
    assert [table_columns(report.columns)[3].cell(row) for row in report.rows] == ["≥2.0Ki", "?"]
    assert report.gaps == list(failed.faults)
