"""Reads the JSON file of `kafka-delete-records --offset-json-file`, which `DeleteRecordsCommand` defines."""

from typing import Final

from ktui.adapters.cluster.topic_names import impossible_name_error
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.json_file import read_json

END_OFFSET: Final = -1
"""The offset that stands for a partition's high watermark."""


def read_cutoffs(path: str) -> dict[str, dict[int, int]]:
    """Return the first offset to keep, by topic and partition. Raises ConfigError if the file is invalid."""
    document = read_json(path)
    rows = document.get("partitions") if isinstance(document, dict) else None
    if not isinstance(document, dict) or not isinstance(rows, list) or not rows:
        raise ConfigError(
            f'{path} has no offsets. Expected a "partitions" list with topic, partition and offset.'
        )
    if document.get("version", 1) != 1:
        raise ConfigError(
            f"{path} has format version {document['version']!r}, but only the number 1 is supported."
        )
    cutoffs: dict[str, dict[int, int]] = {}
    for number, row in enumerate(rows, 1):
        try:
            topic, partition, offset = _parse_entry(row)
        except ValueError as error:
            raise ConfigError(f'{path}: entry {number} in "partitions": {error}') from None
        if partition in cutoffs.setdefault(topic, {}):
            raise ConfigError(f"{path} lists {topic}-{partition} twice.")
        cutoffs[topic][partition] = offset
    return cutoffs


def _parse_entry(row: object) -> tuple[str, int, int]:
    """Return the topic, partition and offset of one JSON entry. Raises ValueError if the entry is invalid."""
    if not isinstance(row, dict) or not isinstance(topic := row.get("topic"), str):
        raise ValueError("expected an object with topic, partition and offset.")
    if reason := impossible_name_error(topic):
        raise ValueError(reason)
    for name, lowest in (("partition", 0), ("offset", END_OFFSET)):
        if type(row.get(name)) is not int or row[name] < lowest:
            raise ValueError(f"{name} must be a whole number of at least {lowest}, without quotes.")
    return topic, row["partition"], row["offset"]
