"""Shortens the names of a list to labels that show the words in which they differ.

A label gets its cells in this order: the characters at which other names branch off, the words around them, the
rarest of the other words, and the words that all names share.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cached_property
from typing import Final
from zlib import crc32

from ktui.widgets.text._name_index import WORD, NameIndex
from ktui.widgets.text._names_in_text import cut_name
from ktui.widgets.text.fitting import ELLIPSIS, cut_middle, cut_start, text_width

_WORD_WIDTH: Final = 12
"""The number of characters by which a word is recognised."""
_SHORT_WORD_WIDTH: Final = 4
"""The width up to which a word only qualifies a name, as `eu`, `v2` and `dlq` do."""
_MIN_PREFIX_WIDTH: Final = 4
_CHECKSUM_LETTERS: Final = "bcdfghjkmnpqrstvwxz"
_CHECKSUM_ATTEMPTS: Final = 20
_PARTITION: Final = re.compile(r"(.+)(-\d{1,6})")
_ONES: Final = re.compile("1+")


class Labels:
    """The labels of one list of names. Each is computed on first use, and no two of a width are the same."""

    def __init__(self, index: NameIndex) -> None:
        self.index = index
        self._labels: dict[tuple[str, int, str], str] = {}
        self._prefixes: dict[int, str] = {}
        self._taken: set[tuple[str, int, str]] = set()

    def prefix(self, width: int) -> str:
        """Return the leading words that all names share, or nothing if the names fit in `width` cells."""
        if self.index.longest <= width:
            return ""
        if width not in self._prefixes:
            self._prefixes[width] = self._choose_prefix(width)
        return self._prefixes[width]

    def _choose_prefix(self, width: int) -> str:
        first, shared = self.index.names[0], self.index.shared_start
        starts = [word.start() for word in WORD.finditer(first, 0, len(shared) + 1)]
        # Dots divide a name more strongly than hyphens: `eu-west-1` is easier to read in one piece.
        dots = [start for start in starts if first[start - 1 : start] == "."]
        end = max(starts, default=0)
        if dots and end - dots[-1] <= _WORD_WIDTH:
            end = dots[-1]
        is_alone = first == self.index.names[-1]
        if is_alone or end > width // 2:  # The heading cannot show it all, so the rows keep as much as fits.
            enough = [start for start in starts if self.index.longest - start <= width and start <= end]
            end = min(
                enough,
                key=lambda start: start - _MIN_PREFIX_WIDTH * (start in dots),
                default=0 if is_alone else end,
            )
        return shared[:end] if end >= _MIN_PREFIX_WIDTH else ""

    @cached_property
    def full_width(self) -> int:
        """Return the width at which only the shared prefix is left out."""
        return self.index.longest - len(self.prefix(0))

    @cached_property
    def needed_width(self) -> int:
        """Estimate the width at which every label shows its distinguishing words, without the shared prefix."""
        skipped = len(self.prefix(0))
        return max(
            (_Draft(name, self.index, skipped).needed_width() for name in self.index.sample), default=0
        )

    def label(self, name: str, width: int, prefix: str = "") -> str:
        """Return a name's label of at most `width` cells. It omits `prefix`, which the caller shows elsewhere."""
        rest = name.removeprefix(prefix)
        if text_width(rest) <= width:
            return rest
        key = (name, width, prefix)
        if key not in self._labels:
            candidates = _candidates(_Draft(name, self.index, len(name) - len(rest)), width)
            free = (label for label in candidates if (label, width, prefix) not in self._taken)
            self._labels[key] = next(free, None) or cut_middle(rest, width)
            self._taken.add((self._labels[key], width, prefix))
        return self._labels[key]

    def suffixed_label(self, topic: str, suffix: str, width: int) -> str:
        """Return a topic's label with a suffix such as `-3`. Partitions 9 and 10 get the same label."""
        if text_width(topic + suffix) <= width:
            return topic + suffix
        return self.label(topic, width - max(len("-99"), len(suffix))) + suffix

    def partition_label(self, name: str, width: int) -> str:
        """Return the label of a listed name, which a partition number may follow, as in `orders-3`."""
        if len(name) > width and name not in self.index and (found := _PARTITION.fullmatch(name)):
            return self.suffixed_label(found[1], found[2], width)
        return self.label(name, width)


def _candidates(draft: _Draft, width: int) -> Iterator[str]:
    """Yield the best label, and then last resorts that end in a checksum of the name."""
    if draft.is_alone:
        yield cut_name(draft.name, width)
    elif draft.fill(width):
        yield draft.text()
    base = len(_CHECKSUM_LETTERS)
    for attempt in range(_CHECKSUM_ATTEMPTS):
        checksum = crc32(draft.name.encode(errors="replace"), attempt)
        suffix = "~" + "".join(_CHECKSUM_LETTERS[checksum // base**place % base] for place in range(3))
        if len(suffix) <= width:
            yield cut_start(draft.distinguishing_text(), width - len(suffix)) + suffix


def _bits(start: int, end: int) -> int:
    return (1 << end) - (1 << start)


class _Draft:
    """A label under construction. A set of the name's characters is an integer with one bit per position."""

    def __init__(self, name: str, index: NameIndex, skipped: int) -> None:
        self.name = rest = name[skipped:]
        self._all = _bits(0, len(rest))
        self._wide = (
            0 if rest.isascii() else sum(1 << at for at, each in enumerate(rest) if text_width(each) > 1)
        )
        self._counts = counts = index.word_counts
        self._words = [(counts.get(word[0], 1), *word.span()) for word in WORD.finditer(rest)]
        """The frequency, start and end of each word."""
        self._everywhere = len(index.sample)
        forks = (min(fork - skipped, len(rest) - 1) for fork in index.forks(name))
        self._forks = [(fork, *self._word_at(fork)) for fork in forks if fork >= 0]
        self.is_alone = not self._forks
        self._kept = 0

    def _word_at(self, position: int) -> tuple[int, int]:
        """Return the start and end of the word at a position. A separator belongs to the word after it."""
        for _, start, end in self._words:
            if position < end:
                return min(start, position), end
        return position, len(self.name)

    def _around_forks(self, size: int) -> Iterator[int]:
        """Yield up to `size` characters of the word at each fork, from the word's start if that is near."""
        for fork, start, end in reversed(self._forks):
            first = start if fork - start < min(size, _WORD_WIDTH) else max(start, min(fork, end - size))
            yield _bits(first, min(end, first + size))

    def _all_forks(self, size: int) -> int:
        kept = 0
        for part in self._around_forks(size):
            kept |= part
        return kept

    def _rare_words(self) -> list[tuple[int, int]]:
        """Return the words that some names lack: a short last word, such as `v2`, and then the rarest."""
        last = len(self.name) - _SHORT_WORD_WIDTH
        rare = sorted(
            (start < last, count, end - start <= _SHORT_WORD_WIDTH, start, end)
            for count, start, end in self._words
            if count < self._everywhere and end - start <= 2 * _WORD_WIDTH
        )
        return [(start, end) for *_, start, end in rare]

    def _gaps(self, kept: int) -> int:
        """Return the first character of each stretch that is left out."""
        return self._all & ~kept & (kept << 1 | 1)

    def _width(self, kept: int) -> int:
        return (kept | self._gaps(kept)).bit_count() + (kept & self._wide).bit_count()

    def _add(self, part: int, width: int) -> bool:
        """Keep these characters too if they fit, and return whether they do."""
        fits = self._width(self._kept | part) <= width
        if fits:
            self._kept |= part
        return fits

    def _add_word(self, start: int, end: int, width: int) -> None:
        """Keep a word if it fits. A word that no other name has may be cut, unless it contains digits."""
        word = self.name[start:end]
        shortest = _SHORT_WORD_WIDTH + 1 if word.isalpha() and self._counts[word] <= 1 else len(word)
        while not self._add(_bits(start, end), width) and end - start > shortest:
            end -= 1

    def needed_width(self) -> int:
        return self._width(self._all_forks(_WORD_WIDTH))

    def fill(self, width: int) -> bool:
        """Choose the characters for `width` cells, and return whether they tell the name from all others."""
        if not self._add(self._all_forks(_WORD_WIDTH), width):
            if not self._add(self._all_forks(1), width):
                return False
            self._grow_forks(range(2, _WORD_WIDTH), width)
        for start, end in self._rare_words():
            if _bits(start, end) & ~self._kept:
                self._add_word(start, end, width)
        longest = max(end - start for _, start, end in self._forks)
        self._grow_forks(range(_WORD_WIDTH + 1, min(longest, width) + 1), width)
        spare = width - self._width(self._kept) + len(ELLIPSIS)
        shared = [_bits(start, end) for _, start, end in self._words if end - start <= spare]
        for word in (*shared, *reversed(shared)):
            # A shared word only extends what is shown.
            if word & ~self._kept and (word << 2 | word >> 2) & self._kept:
                self._add(word, width)
        return True

    def _grow_forks(self, sizes: range, width: int) -> None:
        for size in sizes:
            for part in self._around_forks(size):
                self._add(part, width)

    def text(self) -> str:
        return self._render(self._kept)

    def distinguishing_text(self) -> str:
        return self._render(self._all_forks(_WORD_WIDTH) or self._all)

    def _render(self, kept: int) -> str:
        # A single character takes no more room than the ellipsis that would replace it.
        kept |= self._gaps(kept) & (kept | self._all + 1) >> 1 & ~self._wide
        flags = f"{kept:0{len(self.name)}b}"[::-1]
        parts = [self.name[found.start() : found.end()] for found in _ONES.finditer(flags)]
        return ELLIPSIS.join([""] * flags.startswith("0") + parts + [""] * flags.endswith("0"))
