"""Parses schema references typed by the user, such as `shop.Item=item-value:2`."""

import re
from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.schemas.subjects import SchemaReference, SubjectRegistry

_REFERENCE_PATTERN: Final = re.compile(r"(?P<name>.+)=(?P<subject>[^=]+?)(?::(?P<number>\d+))?")


def parse_references(registry: SubjectRegistry, written: Sequence[str]) -> tuple[SchemaReference, ...] | None:
    """Parse `NAME=SUBJECT[:VERSION]` references, or return None if there are none.

    A missing version is looked up in the registry, so call this in a thread. Raises ConfigError for an invalid
    reference.
    """
    return tuple(_parse_reference(registry, text) for text in written) or None


def _parse_reference(registry: SubjectRegistry, text: str) -> SchemaReference:
    """Parse one reference, fetching the subject's latest version number if none is given."""
    found = _REFERENCE_PATTERN.fullmatch(text)
    if found is None:
        raise ConfigError(f"{text!r} is not a valid reference; expected NAME=SUBJECT or NAME=SUBJECT:VERSION")
    subject = found["subject"]
    return SchemaReference(found["name"], subject, int(found["number"] or registry.version(subject).number))
