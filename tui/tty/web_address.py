"""The message for a new address in the web view. It is apart from the driver, which only that view loads."""

from textual.message import Message


class AddressChanged(Message):
    """A web visitor has pressed the browser's Back or Forward."""

    def __init__(self, path: str) -> None:
        super().__init__()
        self.path = path
