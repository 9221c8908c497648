"""The notes about data that a filter cannot inspect.

Without these notes, it would seem that nothing matches.
"""

from collections.abc import Callable, Sequence
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.parsing.json_fields import ABSENT, try_parse_json
from ktui.adapters.records.decoding.writer_schema import detect_writer_schema
from ktui.adapters.records.matching.part_reader import KEYS_AS_BYTES as KEYS_AS_BYTES

type Headers = Sequence[tuple[str, bytes | None]]
NO_JSON: Final = "Some values are not JSON, so field conditions do not match them."
NO_REGISTRY: Final = "Some values use a schema. Filtering on their fields requires --schema-registry."
NO_TIME: Final = (
    "Some records have no timestamp (written by old clients), so time conditions do not match them."
)


class CachingJsonReader:
    """A callable that parses a value as JSON once for all conditions, and reports values it cannot parse."""

    def __init__(self, report: Callable[[str], object]) -> None:
        self._report = report
        self._last: tuple[bytes | None, Headers, object] = (None, (), ABSENT)

    def __call__(self, value: bytes | None, headers: Headers = ()) -> object:
        last, last_headers, document = self._last
        if value is last and headers == last_headers:
            return document
        document = try_parse_json(value)
        if document is ABSENT and value:
            self._report_unparsed(value, headers)
        self._last = value, headers, document
        return document

    def _report_unparsed(self, value: bytes, headers: Headers) -> None:
        """Report that a value is not JSON, or that decoding it requires a Schema Registry."""
        if detect_writer_schema(value, RecordPart.VALUE, headers) is None:
            self._report(NO_JSON)
        else:
            self._report(NO_REGISTRY)
