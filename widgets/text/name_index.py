"""Finds the places at which a name differs from the other names of a list."""

import re
from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterable, Sequence
from functools import cached_property
from itertools import chain
from operator import itemgetter
from typing import Final

from ktui.widgets.text.prefixes import common_prefix

WORD: Final = re.compile(r"[^\s.\-_:/,=]+")
_SAMPLE_SIZE: Final = 24
_LONG_LIST: Final = 500


class NameIndex:
    """An implicit trie over a list of names, which is walked by binary search.

    Nothing is computed until a name has to be shortened, and then only along that name's path. The names come in
    parts, so that a large list that is stored in chunks can be passed and compared without being copied.
    """

    def __init__(self, parts: Iterable[Sequence[str]]) -> None:
        self.parts = tuple(parts)
        self._ranges: dict[str, tuple[int, int]] = {}
        self._shared: dict[tuple[int, int], str] = {}
        self._implied: dict[str, int] = {}

    @cached_property
    def names(self) -> Sequence[str]:
        return sorted(chain.from_iterable(self.parts))

    @cached_property
    def longest(self) -> int:
        """Return the length of the longest name."""
        return max(map(len, chain.from_iterable(self.parts)), default=0)

    @cached_property
    def sample(self) -> Sequence[str]:
        """Return some evenly spaced names, which stand for the list in estimates."""
        # A long list branches evenly enough for fewer names to do, and each of them costs more.
        size = _SAMPLE_SIZE if len(self.names) < _LONG_LIST else _SAMPLE_SIZE // 3
        return self.names[:: len(self.names) // size + 1]

    @cached_property
    def usual_length(self) -> int:
        """Estimate the length that nine in ten names stay within. Of several names, the longest never counts."""
        lengths = sorted(map(len, self.sample))
        return lengths[(len(lengths) - 1) * 9 // 10] if lengths else 0

    @cached_property
    def word_counts(self) -> Counter[str]:
        """Return the number of sampled names that contain each word."""
        return Counter(chain.from_iterable(set(WORD.findall(name)) for name in self.sample))

    @property
    def shared_start(self) -> str:
        """Return the text that all names start with."""
        return self._shared_by(0, len(self.names)) if self.names else ""

    def __contains__(self, name: str) -> bool:
        position = bisect_left(self.names, name)
        return position < len(self.names) and self.names[position] == name

    def forks(self, name: str) -> list[int]:
        """Return the positions at which another name first differs from this one, in ascending order.

        The name itself need not be listed. Its length is among the positions if another name extends it.
        """
        names = self.names
        forks = []
        low = 0
        high = len(names)
        while low < high and not names[low] == names[high - 1] == name:
            shared = self._shared_by(low, high)
            fork = len(shared if name.startswith(shared) else common_prefix(name, shared))
            forks.append(fork)
            if fork == len(name):
                break
            low, high = self._starting_with(name[: fork + 1], low, high)
        return forks

    def implied_length(self, word: str) -> int:
        """Return the length of the start that all names with this word in them share."""
        if word not in self._implied:
            text = self._text
            first, last = (text.rfind("\n", 0, at) + 1 for at in (text.find(word), text.rfind(word)))
            shared = common_prefix(text[first : first + self.longest], text[last : last + self.longest])
            self._implied[word] = len(shared.partition("\n")[0])
        return self._implied[word]

    @cached_property
    def _text(self) -> str:
        return "\n".join(("", *self.names, ""))

    def _starting_with(self, start: str, low: int, high: int) -> tuple[int, int]:
        """Return the range of the names that start with this text, which lies within the given range."""
        if start not in self._ranges:
            low = bisect_left(self.names, start, low, high)
            self._ranges[start] = (
                low,
                bisect_right(self.names, start, low, high, key=itemgetter(slice(len(start)))),
            )
        return self._ranges[start]

    def _shared_by(self, low: int, high: int) -> str:
        if (low, high) not in self._shared:
            self._shared[low, high] = common_prefix(self.names[low], self.names[high - 1])
        return self._shared[low, high]
