"""Keeps the message of a failure together with its kind, for results that outlive the error."""

from typing import Self

from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.frozen import frozen


@frozen
class FailureReason:
    """Why some data is unknown."""

    text: str
    kind: FailureKind | None = None
    """The kind of the error that the text quotes, if any."""

    @classmethod
    def from_error(cls, error: AdapterError, prefix: str = "") -> Self:
        """Return the error's message after `prefix`, with the error's kind."""
        return cls(f"{prefix}{error}", error.kind)
