"""A line of progress on standard error that updates in place."""

import shutil

from ktui.tui.cli.exits import write_error


class ProgressLine:
    """A line that is overwritten by each update. Show text in it only if standard error is a terminal."""

    def __init__(self) -> None:
        self._line_length = 0

    def show(self, text: str) -> None:
        """Replace the progress line with the text. An empty text clears the line."""
        text = text[: shutil.get_terminal_size().columns - 1]
        if text or self._line_length:
            write_error(f"\r{text:<{self._line_length}}\r")
        self._line_length = len(text)
