"""Finds bracketed pastes in terminal input, and recovers the text that was copied."""

from collections.abc import Iterator
from typing import Final

PASTE_START: Final = "\x1b[200~"
PASTE_END: Final = "\x1b[201~"


class PasteSplitter:
    """A splitter of terminal input into typed text and whole pastes. A read can end inside a marker."""

    def __init__(self) -> None:
        self._pasted: list[str] | None = None
        self._recent = ""

    def split(self, text: str) -> Iterator[tuple[str, bool]]:
        """Yield each piece of text and whether it was pasted.

        Typed text is never held back, because it may be the escape key. It therefore includes the start marker.
        """
        while text:
            marker = PASTE_START if self._pasted is None else PASTE_END
            before, found, rest = (self._recent + text).partition(marker)
            piece = text[: len(text) - len(rest)]
            text = rest
            self._recent = "" if found else before[-len(marker) :]
            if self._pasted is None:
                self._pasted = [] if found else None
                yield piece, False
            elif found:
                pasted = "".join((*self._pasted, piece))
                self._pasted = None
                yield pasted.removesuffix(PASTE_END), True
            else:
                self._pasted.append(piece)

    @property
    def is_pasting(self) -> bool:
        return self._pasted is not None


def restore_line_breaks(pasted: str) -> str:
    """Undo the conversion of line feeds to carriage returns. A line feed shows that this terminal does not convert."""
    return pasted if "\n" in pasted else pasted.replace("\r", "\n")
