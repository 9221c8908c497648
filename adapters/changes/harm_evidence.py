"""Reads the evidence of a harm check. A failed read is a value of its own, which cannot pass for "nothing found"."""

from collections.abc import Awaitable, Mapping

from ktui.adapters.changes.optional_reads import optional_timeout_s
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.common.errors import AdapterError, AuthorizationError
from ktui.frozen import frozen


@frozen
class Unread:
    """Evidence that could not be read. It has no truth value, so it cannot be mistaken for an empty result."""

    what: str
    """The evidence, such as `the configs of orders`."""
    permission: str
    """The permission that reads it, such as `DescribeConfigs on topic orders`."""
    cause: str | None = None
    """The reason, unless the permission is missing."""
    is_unreported: bool = False
    """Whether it is unknown if the permission or a response was missing."""

    def __bool__(self) -> bool:
        raise TypeError("Unread has no truth value: check `isinstance(value, Unread)` first.")

    @staticmethod
    def unreported(what: str, permission: str) -> Unread:
        """Create the value for evidence that several reads have left out, for whichever reason."""
        return Unread(what, permission, is_unreported=True)

    @staticmethod
    def from_error(error: AdapterError, what: str, permission: str) -> Unread:
        return Unread(what, permission, None if isinstance(error, AuthorizationError) else str(error))

    @property
    def text(self) -> str:
        """Return a sentence that says what would settle the check."""
        if self.is_unreported:
            return f"The brokers did not report {self.what}. ktui needs {self.permission}."
        if self.cause is None:
            return f"To read {self.what}, ktui needs {self.permission}."
        return f"ktui could not read {self.what}: {self.cause.rstrip('.')}."


async def read_evidence[T](reading: Awaitable[T], what: str, permission: str) -> T | Unread:
    """Await a read within the plan's timeout, and return its result or why there is none."""
    try:
        async with network_timeout(optional_timeout_s()):
            return await reading
    except AdapterError as error:
        return Unread.from_error(error, what, permission)
    except TimeoutError:
        return Unread(what, permission, "no response")


def without_unread[K, T](results: Mapping[K, T | Unread]) -> dict[K, T]:
    """Return the results that were read. A check must account for each key that is then missing."""
    return {key: result for key, result in results.items() if not isinstance(result, Unread)}
