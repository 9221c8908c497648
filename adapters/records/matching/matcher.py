"""Applies a tail's formats to its filter, while keeping the byte search wherever that search is reliable."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Final

from ktui.adapters.client.batches.compiled_reader import (
    first_key_and_value,
    has_key_schema_header,
    has_schema_keys_in,
    has_schema_values_in,
    plain_key_pattern,
)
from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.records.decoding.command_reader import CommandReader
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.formats import is_text, read_scalar
from ktui.adapters.records.decoding.stray_bytes import is_binary_key
from ktui.adapters.records.filters.conditions import AllOf, KeyIs, RecordContents, Verdicts, unwrap
from ktui.adapters.records.filters.filter import Filter, Variants
from ktui.adapters.records.filters.key_words import key_filter_for
from ktui.adapters.records.filters.needles import find_last
from ktui.adapters.records.filters.nesting import leaf_conditions
from ktui.adapters.records.keys import KeyFormat
from ktui.adapters.records.matching.conditions import ConditionRewriter
from ktui.adapters.records.matching.example_key import (
    describe_digits,
    describe_example,
    describe_matches,
    describe_suspect,
)
from ktui.adapters.records.matching.key_spellings import TypedKey
from ktui.adapters.records.matching.key_survey import KeySurvey
from ktui.adapters.records.matching.key_test import KeyTest, key_shape
from ktui.adapters.records.matching.key_variants import KEY_SEPARATOR
from ktui.adapters.records.matching.part_reader import PartReader
from ktui.adapters.records.matching.verdicts import ValueBatch

_SURVEYED_BATCHES: Final = 50
_DECODED_FIRST: Final = 1_000
"""The number of records that are decoded before a byte search is trusted, in case a batch mixes formats."""
_MAX_COUNTED: Final = 10_000
"""The number of undecodable values after which counting them is not worth giving up the byte search."""
_MIN_DECIDED: Final = 16
"""The number of records from which testing them as a batch is faster."""
_MAX_SHAPES: Final = 100
_MAX_KEY_HINTS: Final = 5
_COMMAND_BATCH: Final = 200


class DisplayMatcher:
    """The `Interpreter` of one filter on one topic. `filter` is the filter to run."""

    def __init__(
        self,
        wanted: Filter,
        topic: str,
        formats: RecordFormats,
        commands: CommandReader,
        *,
        is_exhaustive: bool = False,
        detects_keys: bool = False,
        decoder: Decoder | None = None,
        report: Callable[[str], object] = lambda _: None,
    ) -> None:
        """Create the matcher. With `is_exhaustive`, a key search detects the format of every key."""
        key_format = _key_format(wanted, formats.key, detects=detects_keys)
        self._topic = topic
        self._commands = commands
        self._decoder = decoder or Decoder(formats=AUTO_FORMATS)
        reader = partial(PartReader, topic, decoder=decoder, report=report)
        self._keys = reader(RecordPart.KEY, key_format, commands)
        self._values = reader(RecordPart.VALUE, formats.value, commands)
        self._rewriter = rewriter = ConditionRewriter(
            self._keys, self._values, detects_headers=formats.detects_headers
        )
        self.filter = replace(
            wanted, conditions=tuple(map(rewriter.rewrite, wanted.conditions)), interpreter=self
        )
        self._values.is_compared_as_bytes = not rewriter.seeks_value_content
        self._values.ignores_numbers = not rewriter.seeks_numeric_value
        self._readers = [self._keys] * rewriter.tests_keys + [self._values] * rewriter.tests_values
        self.uses_external_decoder = any(reader.process for reader in self._readers)
        key = wanted.exact_key
        self._typed = TypedKey(key) if key is not None and KeyIs(key) in rewriter.key_conditions else None
        is_key_search = self._readers == [self._keys] and key_format in (DataFormat.AUTO, DataFormat.UUID)
        self._checks_every_record = (
            (rewriter.tests_values and self._values.is_interpreting)
            or rewriter.seeks_binary_header
            or (is_exhaustive and formats.key is DataFormat.AUTO)
        )
        self._spelled = list(dict.fromkeys(rewriter.spelled))
        self._trusts_first_key = is_key_search and not (
            self.uses_external_decoder or self._checks_every_record or self._spelled
        )
        self.plain_key: re.Pattern[bytes] | None = None
        """While all keys have been plain text, the pattern for a first record that rules out decoding its batch."""
        self._survey = KeySurvey(key_format)
        self._has_key_schema = self._keys.has_file
        self._key_tests = [test for test in rewriter.key_tests if test.decodes]
        if all(stored := [test.stored_bytes for test in self._key_tests]):
            self._keys.sought_bytes = list(filter(None, stored))
        self._needed_readers = [reader for reader in self._readers if not reader.is_compared_exactly]
        """The readers whose failure to decode can hide a match."""
        self._shapes: set[object] = set()
        self._batches_to_survey = _SURVEYED_BATCHES if rewriter.key_conditions else 0
        self._records_to_decode = _DECODED_FIRST
        self._has_sampled_keys = self._is_count_partial = False
        self.variants = self._find_variants()

    def _find_variants(self) -> Variants:
        return tuple(
            (needle, variants)
            for test in self._key_tests
            if (variants := test.variants)
            for needle in test.condition.needles
        )

    def has_variant(self, records: Sequence[RecordContents]) -> bool:
        """Return whether the variants that a batch contains are in its keys, so that its records must be tested."""
        keys = KEY_SEPARATOR.join(filter(None, map(attrgetter("key"), records)))
        return any(test.has_variant(keys) for test in self._key_tests)

    @property
    def inspects_batches(self) -> bool:
        """Return whether `needs_decoding` still has anything to find out."""
        return bool(self._readers or self._rewriter.key_tests or self._spelled)

    def decide(self, records: Sequence[RecordContents]) -> Verdicts | None:
        """Return the filter's verdicts for a batch, or None if it has none. Raises `EvaluationPendingError`."""
        if len(records) < _MIN_DECIDED or not self._rewriter.tests_values:
            return None
        batch = ValueBatch(self._topic, records, self._values, self._rewriter.fields)
        return batch.decide(AllOf(self.filter.conditions))

    def count_tested(self, records: Sequence[RecordContents]) -> None:
        """Note that the filter has tested these records."""
        self._records_to_decode -= len(records)
        if self.variants and any(test.has_matched or test.suspect for test in self._key_tests):
            self.variants = self._find_variants()
        if self._batches_to_survey and records:
            self._batches_to_survey -= 1
            self._survey.observe(records[-1].key)
        if records and (key := records[0].key) and self._may_fit_now(key):
            self._shapes.add(key_shape(key))
        is_plain = self._trusts_first_key and self._records_to_decode <= 0 and not self._keys.forms
        # Until a key has had the right type, a batch of text keys may be the first that does.
        is_plain = is_plain and not any(test.is_impossible for test in self._key_tests)
        self.plain_key = plain_key_pattern(excludes_numbers=self._rewriter.seeks_number) if is_plain else None

    def needs_decoding(
        self, content: bytes, start: int, end: int, chunks: Iterable[Sequence[RecordContents]]
    ) -> bool:
        """Return whether the records in this byte range could match without containing the filter's needles.

        `chunks` parses the records on demand. A producer has one key serializer, so a batch's first key stands for
        the others. That is not true of values: many applications compress only the large ones.
        """
        key, value = first_key_and_value(content, start, with_value=self._rewriter.tests_values)
        if self._batches_to_survey:
            self._batches_to_survey -= 1
            self._survey.observe(key)
        if self.uses_external_decoder or self._records_to_decode > 0 or (key and self._may_fit_now(key)):
            return True
        if any(find_last(content, data, start, end) >= 0 for data in self._spelled_bytes(key, value)):
            return True
        if self._rewriter.tests_values and (
            self._has_schema_values(content, start, end) or self._needs_values(value)
        ):
            return True
        try:
            if self._key_tests and self._has_schema_keys(key, content, start, end):
                return has_key_schema_header(content, start, end) or not (
                    key and all(map(self._rules_out, chunks))
                )
            return self._needs_formats(key, content, start, end, chunks)
        except AdapterError:
            return True  # The scan reports the damaged batch.

    def _spelled_bytes(self, key: bytes | None, value: bytes | None) -> Iterator[bytes]:
        """Yield the bytes to seek in a batch that starts with this record. Each takes a pass, which text is spared."""
        yield from self._spelled
        if self._rewriter.spelled_in_values and not (value and is_text(value)):
            yield from self._rewriter.spelled_in_values
        for test in self._key_tests:
            if key and test.notations.needles and is_binary_key(key):
                yield from test.notations.needles
            elif key and test.notations.as_base64 and b'"payload"' in key:
                yield from test.notations.as_base64

    def _may_fit_now(self, key: bytes) -> bool:
        """Return whether a key of a new shape may have the type that no earlier key had."""
        if (
            not any(test.is_impossible for test in self._rewriter.key_tests)
            or len(self._shapes) >= _MAX_SHAPES
        ):
            return False
        return key_shape(key) not in self._shapes

    def _has_schema_values(self, content: bytes, start: int, end: int) -> bool:
        return self._values.has_file or (
            self._values.has_schemas and has_schema_values_in(content, start, end)
        )

    def _has_schema_keys(self, key: bytes | None, content: bytes, start: int, end: int) -> bool:
        keys = self._keys
        is_long = key is not None and len(key) == 8 and bool(keys.forms)
        is_relevant = keys.has_schemas or (
            keys.may_lack_registry and not is_long and bool(key or self._rewriter.key_conditions)
        )
        return keys.has_file or (is_relevant and has_schema_keys_in(content, start, end))

    def _rules_out(self, records: Sequence[RecordContents]) -> bool:
        keys = [key for record in records if (key := record.key)]
        return not self._rewriter.tests_values and all(test.rules_out(keys) for test in self._key_tests)

    def _needs_formats(
        self,
        key: bytes | None,
        content: bytes,
        start: int,
        end: int,
        chunks: Iterable[Sequence[RecordContents]],
    ) -> bool:
        """Return whether data without a schema could match once it is decoded. Raises AdapterError."""
        for test in self._key_tests:
            for data in (test.typed.printed_bytes, *test.wrapper_needles(key)) if test.typed else ():
                if data and find_last(content, data, start, end) >= 0:
                    return True
        tests_keys = self._rewriter.tests_keys and self._keys.is_interpreting
        if tests_keys and self._needs_keys(key, content, start, end):
            if self._keys.forms and not self._rewriter.seeks_binary_header:
                return not all(map(self._decoding_adds_nothing, chunks))
            return not self._has_only_text_keys(key, chunks)
        expects_keys = tests_keys and (self._rewriter.key_conditions or self._keys.forms)
        if not self._checks_every_record and (key or not expects_keys):
            return False
        return not all(map(self._are_plain, chunks))

    def _decoding_adds_nothing(self, records: Sequence[RecordContents]) -> bool:
        """Return whether the keys alone rule out a match. A number is common in values, but rare in keys."""
        keys = list(filter(None, map(attrgetter("key"), records)))
        if not all(test.rules_out_decoded(keys) for test in self._key_tests):
            return False
        return not self._rewriter.tests_values or self._values.are_plain(records)

    def _are_plain(self, records: Sequence[RecordContents]) -> bool:
        """Return whether everything that the filter tests in these records is displayed as it is stored."""
        if self._rewriter.seeks_binary_header:
            headers = {value for record in records for _, value in record.headers if value}
            if any(map(read_scalar, headers)):
                return False
        return all(reader.are_plain(records) for reader in self._readers)

    def _needs_values(self, value: bytes | None) -> bool:
        values = self._values
        # With detection, every value is checked, so one compressed value need not slow down the other batches.
        may_skip = not values.forms or (values.form is DataFormat.AUTO and TextForm.AVRO not in values.forms)
        may_be_raw = not values.is_interpreting
        if value and may_skip and (values.is_plain(value) or (may_be_raw and values.needs_no_format(value))):
            self._is_count_partial = True
            return False
        if values.is_interpreting or values.undecodable < _MAX_COUNTED:
            return True
        self._is_count_partial = True
        return False

    def _needs_keys(self, key: bytes | None, content: bytes, start: int, end: int) -> bool:
        keys = self._keys
        if key and not keys.is_plain(key):
            self.plain_key = None
            if not keys.learn_form(key):
                return True
        elif not keys.forms and not self._may_hide_numbers(key):
            return False
        if keys.form is DataFormat.HEX:
            return True
        needles = (needle for test in self._key_tests for needle in test.needles(keys.forms))
        return any(find_last(content, needle, start, end) >= 0 for needle in needles)

    def _may_hide_numbers(self, first_key: bytes | None) -> bool:
        """Return whether a batch's first key may be a number that is printable by chance, unlike the unchecked rest."""
        if self._checks_every_record or not (self._rewriter.seeks_number and first_key):
            return False
        return len(first_key) in (4, 8) and not first_key.isdigit()

    def _has_only_text_keys(
        self, first_key: bytes | None, chunks: Iterable[Sequence[RecordContents]]
    ) -> bool:
        """Return whether the other keys refute `_may_hide_numbers`. That is much faster than testing each record."""
        keys = self._keys
        if keys.forms or keys.sample.scalars or not self._may_hide_numbers(first_key):
            return False
        return all(map(keys.are_plain, chunks))

    def stored_key(self, key: bytes, samples: Iterable[bytes]) -> bytes | None:
        """Return the bytes that the partitioner hashed for the filter's exact key, or None if they are unknown."""
        if self._typed is None:
            return key
        for sample in () if self._has_sampled_keys else samples:
            self._has_sampled_keys = True
            self._survey.observe(sample)
            if not self._keys.is_interpreting:
                break  # Only the explanation needs a sample.
        if not self._keys.is_interpreting:
            return None if self._typed.printed_bytes and self._survey.has_encoded_keys else key
        return None if self._keys.process else self._survey.stored_bytes(self._typed)

    def prefetch(
        self, records: Sequence[RecordContents], missing: EvaluationPendingError
    ) -> EvaluationPendingError:
        """Extend a wait for the decoder command to the next records, which saves a thread switch for each."""
        requests = [
            (reader.process, data)
            for record in records[:_COMMAND_BATCH]
            for reader in self._readers
            if reader.process and (data := reader.data(record))
        ]

        async def wait() -> None:
            await missing.over()
            await self._commands.prepare(requests)

        return EvaluationPendingError(wait)

    def prefer_exact_keys(self) -> bool:
        """Let each typed key select only its closest matches from now on. Return whether that excludes any."""
        narrowed = [test.matched.require_closest() for test in self._key_tests if not test.is_negated]
        return any(narrowed)

    @property
    def has_newer_similar_key(self) -> bool:
        """Return whether a key that only resembles a typed key was written after the closest match."""
        return any(test.matched.has_newer_similar for test in self._key_tests if not test.is_negated)

    @property
    def _decodes_keys(self) -> bool:
        return self._keys.is_interpreting or self._has_key_schema or bool(self._keys.forms)

    @property
    def _sought(self) -> list[KeyTest]:
        """Return the key tests that have seen keys and matched none. Negated tests miss nothing."""
        tests = self._rewriter.key_tests
        return [test for test in tests if test.example and not (test.has_matched or test.is_negated)]

    @property
    def has_suspect(self) -> bool:
        """Return whether a typed key has not matched, and a stored key may be the one that the user means."""
        return any(test.suspect for test in self._sought) or any(
            test.has_missed_digits for test in self._key_tests
        )

    @property
    def is_conclusive(self) -> bool:
        """Return whether everything that the filter tested could be compared with what the user typed."""
        tests = self._rewriter.key_tests
        # Finding a key confirms that the keys were read in the right format.
        confirmed = self._keys if any(test.typed and test.has_matched for test in tests) else None
        if any(
            reader.undecodable or (reader.reasons and reader is not confirmed)
            for reader in self._needed_readers
        ):
            return False
        if self.has_suspect or any(test.is_uncompared for test in self._sought):
            return False
        if self._decodes_keys or not self._survey.has_encoded_keys:
            return True
        is_typed_as_stored = self._typed and self._survey.stored_bytes(self._typed) == self._typed.typed
        return bool(is_typed_as_stored) or self._survey.explain() is None

    def explain(self, *, has_matches: bool) -> Iterator[str]:
        """Yield sentences about data that was not compared and, if nothing matched, about the keys and fields."""
        for reader in self._needed_readers:
            for reason, _ in reader.reasons.most_common(1):
                if count := reader.undecodable:
                    is_partial = (
                        self._is_count_partial if reader is self._values else self._records_to_decode <= 0
                    )
                    amount = f"{'At least ' * is_partial}{counted(count, reader.part)}"
                    mostly = ". The most common reason:" if len(reader.reasons) > 1 else ":"
                    yield f"{amount} could not be decoded{mostly} {reason}."
                elif not has_matches:
                    yield f"The {reader.part}s were read as numbers, but {reason}."
        yield from self._explain_keys(has_matches=has_matches)
        yield from dict.fromkeys(self._explain_fields(has_matches=has_matches))

    def _explain_keys(self, *, has_matches: bool) -> Iterator[str]:
        merged = [each for each in self._key_tests if each.matched.count > 1 and not each.is_negated]
        yield from (describe_matches(each, self._topic, self._decoder) for each in merged[:_MAX_KEY_HINTS])
        if with_digits := [each for each in self._key_tests if each.has_missed_digits]:
            yield from (
                describe_digits(each, self._topic, self._decoder) for each in with_digits[:_MAX_KEY_HINTS]
            )
            return
        if doubted := [each for each in self._sought if each.suspect]:
            yield from (
                describe_suspect(each, self._topic, self._decoder) for each in doubted[:_MAX_KEY_HINTS]
            )
            return
        test = max(self._sought, key=lambda test: test.is_uncompared, default=None)
        is_surveyed = not (
            has_matches or (self._decodes_keys and any(each.example for each in self._key_tests))
        )
        if (
            is_surveyed
            and not (self._decodes_keys and self._survey.has_encoded_keys)
            and (advice := self._survey.explain())
        ):
            yield advice
        elif test is not None and (test.is_uncompared or not has_matches):
            yield describe_example(test, self._topic, self._decoder)

    def _explain_fields(self, *, has_matches: bool) -> Iterator[str]:
        # The names inside a masked value can be data themselves.
        names_fields = not self._commands.has_masks
        is_unwrapped = self._values.is_interpreting
        has_suggestion = False
        for field in self._rewriter.fields:
            hint = (
                None if has_matches else field.explain(names_fields=names_fields, is_unwrapped=is_unwrapped)
            )
            if hint := hint or field.describe_uncompared():
                has_suggestion |= hint.endswith("?")
                yield hint
        is_field_missing = not has_matches and any(not field.is_present for field in self._rewriter.fields)
        if is_field_missing and not has_suggestion and (key_filter := key_filter_for(self.filter.text)):
            yield f"To search for this key instead, use {key_filter}."


def _key_format(wanted: Filter, stated: DataFormat, *, detects: bool) -> DataFormat:
    """Return the format in which a filter reads keys. A UUID can be stored as text or as bytes."""
    leaves = (unwrap(leaf) for condition in wanted.conditions for leaf in leaf_conditions(condition))
    has_uuid = any(isinstance(leaf, KeyIs) and leaf.typed_as is KeyFormat.UUID for leaf in leaves)
    return DataFormat.AUTO if stated is DataFormat.TEXT and (detects or has_uuid) else stated
