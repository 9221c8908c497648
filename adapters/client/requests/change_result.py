"""The server's result for one item of a request that changes the cluster."""

from typing import Any

from ktui.adapters.client.protocol.error_codes import describe_error_code, error_code_name
from ktui.frozen import frozen


@frozen
class ChangeResult:
    """The server's result for one item of a change request. Code 0 means success."""

    code: int = 0
    message: str | None = None
    """The server's error message, if any."""
    throttled_s: float = 0.0
    topic_id: bytes | None = None
    """The ID of a new topic. It and the next two fields are set only if the server reports them (Kafka 2.4 and
    later).
    """
    partitions: int | None = None
    replication_factor: int | None = None

    @staticmethod
    def from_entry(answered: Any, whole: Any = None) -> ChangeResult:
        """Build a result from the response entry `answered`. `whole` is the full response, which has the
        throttle time.
        """
        throttled_s = 0.0 if whole is None else whole.throttle_time.total_seconds()
        return ChangeResult(int(answered.error_code), getattr(answered, "error_message", None), throttled_s)

    @property
    def code_name(self) -> str:
        """Kafka's name for the error code."""
        return error_code_name(self.code)

    def text_for(self, partition: tuple[str, int]) -> str:
        """Format a partition's error as `topic-0: reason`."""
        return f"{partition[0]}-{partition[1]}: {self.reason}"

    @property
    def reason(self) -> str:
        """The server's error message, or else a description of the code, without a full stop."""
        text = " ".join((self.message or "").split()).rstrip(".")
        return text or describe_error_code(self.code)
