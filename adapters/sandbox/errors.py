"""The sandbox's exceptions. Each has a user-facing message, in some cases followed by a log excerpt."""

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.extras import requires_extra


class SandboxError(AdapterError):
    """A sandbox operation failed."""

    is_retriable = False


class MissingExtraError(SandboxError):
    """A required package from the `sandbox` extra is not installed."""

    def __init__(self, needed_for: str) -> None:
        super().__init__(f"{needed_for} {requires_extra('sandbox')}")


class NodeFailedError(SandboxError):
    """A node exited or did not become ready. The message includes the relevant part of its log."""

    def __init__(self, name: str, what: str, *, quote: str, is_port_taken: bool = False) -> None:
        super().__init__(f"{name} {what}{quote}")
        self.name = name
        self.is_port_taken = is_port_taken
