"""References as they are typed: `shop.Item=item-value:2`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.schemas.subjects import SchemaReference, SubjectRegistry

_WRITTEN: Final = re.compile(r"(?P<name>.+)=(?P<subject>[^=]+?)(?::(?P<number>\d+))?")


def read_uses(registry: SubjectRegistry, written: Sequence[str]) -> tuple[SchemaReference, ...] | None:
    """For a thread: where no version is named, the registry is asked for the newest. None for none. ConfigError."""
    return tuple(_read(registry, text) for text in written) or None


def _read(registry: SubjectRegistry, text: str) -> SchemaReference:
    found = _WRITTEN.fullmatch(text)
    if found is None:
        raise ConfigError(f"{text!r} is not a valid reference; expected NAME=SUBJECT or NAME=SUBJECT:VERSION")
    subject = found["subject"]
    return SchemaReference(found["name"], subject, int(found["number"] or registry.version(subject).number))
