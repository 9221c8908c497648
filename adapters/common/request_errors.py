"""The errors with which ktui itself rejects a request, before or instead of the cluster."""

from enum import IntEnum

from ktui.adapters.common.errors import RequestError


class PreconditionError(RequestError):
    """Raised when a change cannot proceed for a reason that Kafka has no error code for."""

    def __init__(self, name: str, message: str) -> None:
        super().__init__(0, name, message)


class SimilarNameError(RequestError):
    """Raised for a resource that does not exist, with a message that already suggests a similar name."""


class MutedError(RequestError):
    """Raised instead of sending a change that a throttling broker would not read for another `left_s` seconds."""

    def __init__(self, code: IntEnum, message: str, left_s: float) -> None:
        super().__init__(code, code.name, message)
        self.left_s = left_s


def kafka_error(code: IntEnum, message: str) -> RequestError:
    """Return the error for a condition that ktui has found, with the `ErrorCode` that a broker would respond with."""
    return RequestError(code, code.name, message)
