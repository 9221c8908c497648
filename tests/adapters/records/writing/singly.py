"""Passes a single line or record to code that takes batches."""

from ktui.adapters.records.writing.new_records import NewRecords


def parse_line(parser, line, number):
    """Return the line's record, or None if the line is skipped. The partition of its source is left out."""
    records = parser.parse_lines([line], number)
    return records.at(0)._replace(source_partition=None) if records else None


async def put(writer, record):
    await writer.put(NewRecords.of([record]), [record.partition])
