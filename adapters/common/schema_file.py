"""Local schema files, for topics that have no schema registry."""

from collections.abc import Sequence
from os.path import basename

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.topic_patterns import matches
from ktui.frozen import frozen


@frozen
class SchemaFile:
    """A local schema file for the keys or values of the topics that match `topic`, a pattern with * and ?."""

    topic: str
    path: str
    message: str | None = None
    """The name of the Protobuf message to use, or None for the first one in the file."""
    part: RecordPart = RecordPart.VALUE

    def __str__(self) -> str:
        """Return the file's base name, which is short enough for a note."""
        return basename(self.path)  # noqa: PTH119 - this runs for each record, and a Path is five times slower


def find_schema_file(files: Sequence[SchemaFile], topic: str, part: RecordPart) -> SchemaFile | None:
    """Return the schema file for a topic's keys or values, or None. An exact name wins over the first matching
    pattern.
    """
    found = [file for file in files if file.part is part and matches(file.topic, topic)]
    return min(found, key=lambda file: file.topic != topic, default=None)
