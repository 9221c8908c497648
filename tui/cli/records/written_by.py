"""What `ktui produce` writes records by."""

from __future__ import annotations

from typing import NamedTuple


class Registry(NamedTuple):
    """Its newest schemas of the topic; `message` is of Protobuf."""

    url: str
    message: str | None = None
    names_in_headers: bool = False
    """Whether schemas are named in headers, and not before the content."""
    key_subject: str | None = None
    value_subject: str | None = None
