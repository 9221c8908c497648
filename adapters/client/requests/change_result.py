"""What a server says to one part of a request for changes."""

from __future__ import annotations

from typing import Any

from ktui.adapters.client.protocol.error_codes import name_of, sentence_of
from ktui.frozen import frozen


@frozen
class ChangeResult:
    """Code 0 is yes."""

    code: int = 0
    message: str | None = None
    """The server's own words, where it has some."""
    throttled_s: float = 0.0
    topic_id: bytes | None = None
    """Of a new topic, as are the two numbers, where the server tells them (from 2.4 on)."""
    partitions: int | None = None
    replication_factor: int | None = None

    @staticmethod
    def by(answered: Any, whole: Any = None) -> ChangeResult:
        """Of an entry with kio's fields; `whole`: the response that it is a part of, for the time of throttling."""
        throttled_s = 0.0 if whole is None else whole.throttle_time.total_seconds()
        return ChangeResult(int(answered.error_code), getattr(answered, "error_message", None), throttled_s)

    @property
    def code_name(self) -> str:
        return name_of(self.code)

    @property
    def sentence(self) -> str:
        """Why not, without a full stop."""
        words = " ".join((self.message or "").split()).rstrip(".")
        return words or sentence_of(self.code)
