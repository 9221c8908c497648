"""Chooses among the readings of ambiguous keys and values, from a sample of their topic.

Eight bytes can be a Long, a Double, text, or a schema ID with a payload. One record cannot tell, but the format that
explains its neighbors can. A run of records of one kind is evidence of its own, so a topic may change its format.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import field, replace
from operator import eq
from typing import Final, Protocol

from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.common.schema_ids import schema_id
from ktui.adapters.records.decoding.binary_keys import is_mostly_printable
from ktui.adapters.records.decoding.formats import is_text, read_scalar
from ktui.adapters.records.decoding.notation_sample import NO_NOTATION, NotationSample
from ktui.adapters.records.decoding.windows import split_window
from ktui.frozen import frozen

type _Kind = int | TextForm
"""What data looks like on its own: a schema ID, or a form."""
_FORMS: Final = {4: TextForm.INT32, 8: TextForm.INT64, 16: TextForm.UUID}
_LONG_BYTES: Final = 8
_MIN_RUN: Final = 6
"""The number of different, consecutive examples of one kind that chance does not explain."""
_MAX_EXAMPLES: Final = 32
_MAX_KINDS: Final = 256
_MAX_SCHEMAS: Final = 8
"""The number of schemas with payloads of three bytes that one topic can plausibly use."""
_MIN_FAILURES: Final = 3
_MAX_BAD_SHARE: Final = 0.2
_ROUND_DOUBLE_LENGTH: Final = 12
"""The length up to which a double is too round to be a Long by chance."""
_FIRST_RECORDS: Final = 256
_HASH_SIZES: Final = frozenset((16, 20, 28, 32, 48, 64))
_KEY_SIZES: Final = _HASH_SIZES.union(_FORMS)
_MIN_HASHES: Final = 4
_MAX_USUAL_ID: Final = 1 << 18
"""A registry counts from 1, or from 100,001. Only one hash in four million starts with such an ID."""


@frozen
class FormatSample:
    """The evidence about a topic's keys or values."""

    schemas: frozenset[int] = frozenset()
    """The schema IDs of data that is too short or too long to be a Long."""
    prefixed: tuple[bytes, ...] = ()
    """Examples of eight bytes that start like a schema ID."""
    scalars: tuple[bytes, ...] = ()
    """Examples of integers and UUIDs that have no other reading."""
    runs: Mapping[_Kind, tuple[bytes, ...]] = field(default_factory=dict)
    hashes: tuple[bytes, ...] = ()
    """Examples of keys that have the size of a hash and no structure."""
    notation: NotationSample = NO_NOTATION

    def is_hash(self, key: bytes) -> bool:
        """Return whether a key is random bytes like its neighbors, even if it starts like a schema ID."""
        peers = list(map(len, self.hashes)).count(len(key))
        return (
            peers >= _MIN_HASHES and (schema_id(key) or _MAX_USUAL_ID) >= _MAX_USUAL_ID and not is_text(key)
        )

    @property
    def ambiguous_sizes(self) -> frozenset[int]:
        """Return the sizes of the data for which `choose` may return a form."""
        return frozenset((*map(len, self.hashes), *(_FORMS if self.prefixed or self.scalars else ())))

    def choose(
        self, data: bytes, part: RecordPart, fail: Callable[[tuple[bytes, ...]], int]
    ) -> TextForm | None:
        """Return the form that overrides what the data looks like, or None.

        `fail` counts the examples that their schemas do not explain.
        """
        form = _FORMS.get(len(data))
        if self.hashes and data[:1] == b"\0" and self.is_hash(data) and not split_window(data):
            return form or TextForm.HEX
        if form is None or not (self.prefixed or self.scalars):
            return None
        kind = _kind(data)
        if isinstance(kind, int) and form is TextForm.INT64:
            examples = self.witnesses(data)
            is_refuted = fail(examples) >= max(_MIN_FAILURES, _MAX_BAD_SHARE * len(examples))
            return form if is_refuted or self.is_surely_long(data) else None
        if kind is form or kind in self.runs or data.startswith(b"\0\0"):
            return None
        peers = [each for each in (*self.scalars, *self.prefixed) if len(each) == len(data)]
        if kind is TextForm.FLOAT64 and (double := read_scalar(data)):
            return form if len(peers) >= _MIN_FAILURES and len(double.text) > _ROUND_DOUBLE_LENGTH else None
        # Small numbers are never printable, so text among them is text.
        is_random = sum(each[0] not in (0, 0xFF) for each in peers) >= _MIN_RUN
        return (
            form
            if is_random and (isinstance(kind, int) or (part is RecordPart.KEY and len(data) < 16))
            else None
        )

    def is_surely_long(self, data: bytes) -> bool:
        """Return whether the data's schema ID is one of too many for them to be schema IDs."""
        number = schema_id(data)
        is_used = number in self.schemas or number in self.runs
        return not is_used and len({each[:5] for each in self.prefixed}) > _MAX_SCHEMAS

    def is_among_longs(self, data: bytes) -> bool:
        """Return whether the data's neighbors are certain to be Longs, and none suggests that the topic has schemas."""
        peers = list(map(len, self.scalars)).count(_LONG_BYTES)
        is_lone = peers >= _MIN_FAILURES and not self.schemas and schema_id(data) not in self.runs
        return is_lone or self.is_surely_long(data)

    def witnesses(self, data: bytes) -> tuple[bytes, ...]:
        """Return the examples that must fit their schemas for this data to have one."""
        number = schema_id(data) if len(data) == _LONG_BYTES else None
        if number is None or number in self.schemas or self.is_surely_long(data):
            return ()
        return self.runs.get(number, self.prefixed)


NO_SAMPLE: Final = FormatSample()
Samples = Mapping[tuple[str, RecordPart], FormatSample]


class _Contents(Protocol):
    @property
    def key(self) -> bytes | None: ...
    @property
    def value(self) -> bytes | None: ...


class FormatSampler:
    """A collector of one topic's samples. It publishes them in a dictionary that several topics can share."""

    def __init__(self, topic: str, samples: dict[tuple[str, RecordPart], FormatSample] | None = None) -> None:
        self.samples = {} if samples is None else samples
        self._topic = topic
        self._seen = 0
        self._runs: dict[RecordPart, tuple[_Kind, tuple[bytes, ...]]] = {}

    @property
    def is_starting(self) -> bool:
        return self._seen < _FIRST_RECORDS

    def reset(self) -> None:
        """Discard this topic's samples, and keep those of the other topics."""
        self._seen = 0
        self._runs.clear()
        for part in RecordPart:
            self.samples.pop((self._topic, part), None)

    def observe(self, records: Sequence[_Contents]) -> None:
        """Sample the records of a batch. After the first few, only a batch of an unfamiliar kind is examined."""
        if not records:
            return
        is_starting = self.is_starting
        spread = records[:: max(1, len(records) // (_MAX_EXAMPLES if is_starting else _MIN_RUN))]
        self._seen += len(spread)
        if is_starting or self._is_unfamiliar(RecordPart.KEY, _without_window(records[0].key)):
            self._add(RecordPart.KEY, (_without_window(record.key) for record in spread))
        if is_starting or self._is_unfamiliar(RecordPart.VALUE, records[0].value):
            self._add(RecordPart.VALUE, (record.value for record in spread))

    def observe_batches(self, records: Sequence[_Contents], sizes: Iterable[int]) -> None:
        """Sample consecutive batches that have these numbers of records, once the first few have been sampled."""
        start = 0
        for size in filter(None, sizes):
            key = records[start].key or b"-"
            value = records[start].value or b"-"
            # Most data is certain to be familiar, and this test is much faster than `_is_unfamiliar`.
            if len(key) in _KEY_SIZES or 0 in key or len(value) in _FORMS or not value[0]:
                self.observe(records[start : start + size])
            start += size

    def _is_unfamiliar(self, part: RecordPart, data: bytes | None) -> bool:
        sample = self.samples.get((self._topic, part), NO_SAMPLE)
        if not data or (kind := _kind(data)) is None:
            return data is not None and part is RecordPart.KEY and _is_new_hash(sample, data)
        return kind not in sample.schemas and len(sample.runs.get(kind, ())) < _MAX_EXAMPLES

    def _add(self, part: RecordPart, examples: Iterable[bytes | None]) -> None:
        sample = self.samples.get((self._topic, part), NO_SAMPLE)
        for data in examples:
            if data and part is RecordPart.KEY and _is_new_hash(sample, data):
                self.samples[self._topic, part] = sample = replace(sample, hashes=(*sample.hashes, data))
            if (
                data
                and part is RecordPart.KEY
                and (seen := sample.notation.with_key(data)) is not sample.notation
            ):
                self.samples[self._topic, part] = sample = replace(sample, notation=seen)
            if not data or (kind := _kind(data)) is None:
                continue
            previous, run = self._runs.get(part, (kind, ()))
            if len(data) in _FORMS:
                run = _extended(run if previous == kind else (), data)
                self._runs[part] = kind, run
                if (
                    len(run) >= max(_MIN_RUN, len(sample.runs.get(kind, ())) + 1)
                    and len(sample.runs) < _MAX_KINDS
                ):
                    sample = replace(sample, runs={**sample.runs, kind: run})
            self.samples[self._topic, part] = sample = _with_example(sample, kind, data)


def sample_records(topic: str, records: Sequence[_Contents]) -> Samples:
    """Return the samples for records that were not read by a tail."""
    sampler = FormatSampler(topic)
    sampler.observe(records)
    return sampler.samples


def _is_new_hash(sample: FormatSample, key: bytes) -> bool:
    """Return whether a key adds to the evidence for hashes. Serialized keys have bytes in common."""
    if len(key) not in _HASH_SIZES or is_text(key) or sample.is_hash(key) or is_mostly_printable(key):
        return False
    # .NET stores the version one byte later.
    is_uuid = len(key) == 16 and key[8] >> 6 == 0b10 and (1 <= key[6] >> 4 <= 8 or key[7] >> 4 == 4)
    peers = (each for each in sample.hashes if len(each) == len(key))
    return not is_uuid and all(
        key[0] != each[0] and sum(map(eq, key, each, strict=False)) < 2 for each in peers
    )


def _with_example(sample: FormatSample, kind: _Kind, data: bytes) -> FormatSample:
    if isinstance(kind, int) and len(data) != _LONG_BYTES:
        is_new = kind not in sample.schemas and len(sample.schemas) < _MAX_KINDS
        return replace(sample, schemas=sample.schemas | {kind}) if is_new else sample
    if isinstance(kind, int) and len(sample.prefixed) < _MAX_EXAMPLES:
        return replace(sample, prefixed=_extended(sample.prefixed, data))
    if kind is _FORMS[len(data)] and len(sample.scalars) < _MAX_EXAMPLES:
        return replace(sample, scalars=_extended(sample.scalars, data))
    return sample


def _extended(examples: tuple[bytes, ...], data: bytes) -> tuple[bytes, ...]:
    return examples if len(examples) >= _MAX_EXAMPLES or data in examples else (*examples, data)


def _kind(data: bytes) -> _Kind | None:
    if not data[0] and (number := schema_id(data)) is not None:
        return number
    if len(data) not in _FORMS:
        return None
    return scalar.form if (scalar := read_scalar(data)) and not is_mostly_printable(data) else TextForm.TEXT


def _without_window(key: bytes | None) -> bytes | None:
    return window.key if key and (window := split_window(key)) else key
