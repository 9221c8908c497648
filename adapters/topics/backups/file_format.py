"""The backup file: a header, the records and a trailer, as JSON Lines in gzip. See docs/reference/files.md.

The field names are stored, and every released format must stay readable. Readers ignore unknown fields, so a field
with a default can be added to a format. A change that an older reader must not ignore needs a new version.
"""

from collections.abc import Sequence
from typing import Annotated, Final

from msgspec import Meta, Struct, structs

FIXED_FORMAT: Final = 1
"""The format whose records end where its header says."""
EXTENSIBLE_FORMAT: Final = 2
"""The format for a topic that may be compacted, whose trailer can move those ends."""
SUFFIX: Final = ".jsonl.gz"
MAX_LINE_BYTES: Final = 32 << 20
"""The longest line that is written or read. It bounds the reader's memory."""
TRAILER_START: Final = b'{"trailer":'
TRAILER_END: Final = b'"}\n'
"""The bytes that follow the checksum."""
NO_TIMESTAMP: Final = -1

type _Count = Annotated[int, Meta(ge=0, le=2**63 - 1)]
type _Timestamp = Annotated[int, Meta(ge=-(2**63), le=2**63 - 1)]
type _ClockTime = Annotated[int, Meta(ge=0, le=250 * 10**12)]
"""A time in ms that `datetime` can represent."""


class Binary(Struct, gc=False):
    """Bytes that are stored as base64."""

    base64: bytes


type Data = str | Binary | None


class StoredRecord(Struct, gc=False):
    """One record, with the field names and encodings of `ktui tail --json`."""

    partition: _Count
    offset: _Count
    timestamp: _Timestamp | None
    key: Data
    value: Data
    headers: list[tuple[str | Binary, Data]]


class PartitionRange(Struct, frozen=True):
    """The offsets of one partition that a backup covers, from `start` up to but excluding `end`."""

    start: _Count
    end: _Count
    high_watermark: _Count
    """It exceeds `end` if an open transaction held records back."""


class Version(Struct, frozen=True):
    """The part of the first line that all formats share."""

    ktui_backup: int


class Header(Version, frozen=True):
    """The first line: the topic as it was when the backup began."""

    created_ms: _ClockTime
    cluster_id: str | None
    topic: str
    topic_id: str | None
    replication_factor: _Count | None
    configs: dict[str, str] | None
    """The topic's overrides, or None if they could not be read."""
    inherited_configs: dict[str, str] | None
    partitions: Annotated[list[PartitionRange], Meta(min_length=1)]
    groups: dict[str, dict[int, _Count]]
    """The committed offsets by group and partition."""
    group_errors: list[str]
    """The reasons why `groups` may lack some consumer groups."""

    @property
    def effective_configs(self) -> dict[str, str]:
        return {**(self.inherited_configs or {}), **(self.configs or {})}

    @property
    def held_back(self) -> int:
        """The number of offsets that open transactions kept out of the backup."""
        return sum(partition.high_watermark - partition.end for partition in self.partitions)

    def ending_at(self, ends: Sequence[int]) -> Header:
        """Return the header of a backup that has continued to these offsets."""
        partitions = [
            PartitionRange(one.start, end, max(one.high_watermark, end))
            for one, end in zip(self.partitions, ends, strict=True)
        ]
        return structs.replace(self, partitions=partitions)


class Gap(Struct, frozen=True):
    """Offsets that belong in the backup but could not be read."""

    partition: _Count
    start: _Count
    end: _Count
    reason: str

    def __str__(self) -> str:
        return f"partition {self.partition}, offsets {self.start:,} to {self.end - 1:,} ({self.reason})"


class Trailer(Struct, frozen=True, omit_defaults=True):
    """The results of the backup. Lists of numbers have one entry per partition."""

    records: list[_Count]
    source_bytes: list[_Count]
    """The size of the records on the source's leaders."""
    source_compression: str
    """The codec of most of those bytes, named as in `compression.type`."""
    gaps: list[Gap]
    notes: list[str]
    final_groups: dict[str, dict[int, _Count]] | None = None
    """The committed offsets just before the topic was deleted, if they differ from the header's."""
    final_ends: list[_Count] | None = None
    """The end offsets, if the backup continued past the header's to find the keys that compaction had moved."""


class LastLine(Struct, frozen=True):
    """The line that ends a finished backup."""

    trailer: Trailer
    sha256: str
    """The checksum of every uncompressed byte before this value."""


def to_stored(data: bytes) -> str | Binary:
    """Return UTF-8 bytes as text, and any others for storage as base64."""
    try:
        return data.decode()
    except UnicodeDecodeError:
        return Binary(data)


def to_bytes(data: Data) -> bytes | None:
    """Return the bytes of a stored key, value or header."""
    if isinstance(data, str):
        return data.encode()
    return None if data is None else data.base64


def to_headers(record: StoredRecord) -> tuple[tuple[str, bytes | None], ...]:
    """Return a stored record's headers in the form that the producer takes."""
    return tuple(
        (name if isinstance(name, str) else name.base64.decode("utf-8", "surrogateescape"), to_bytes(value))
        for name, value in record.headers
    )
