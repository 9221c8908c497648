"""Shortens the names of a list to labels that show the words in which they differ.

A label gets its cells in this order: the characters at which other names branch off, the first and last words,
the words around the branches, the rarest of the other words, and the words that all names share.
"""

import re
from collections.abc import Iterator, Sequence
from functools import cached_property, lru_cache, partial
from typing import Final
from zlib import crc32

from ktui.widgets.text.fitting import ELLIPSIS, cut_middle, cut_start, head, text_width
from ktui.widgets.text.name_index import WORD, NameIndex

_WORD_WIDTH: Final = 12
"""The number of characters by which a word is recognised."""
_SHORT_WORD_WIDTH: Final = 4
"""The width up to which a word only qualifies a name, as `eu`, `v2` and `dlq` do."""
_MAX_END_WIDTH: Final = 16
"""The width beyond which a first or last word is not worth its cells."""
_MIN_FRAGMENT_WIDTH: Final = 3
"""The width to which a distinguishing word is cut for the sake of the first and last words."""
_MIN_PREFIX_WIDTH: Final = 4
_TITLE_WIDTH: Final = len("TOPIC")
_TITLE_MARGIN: Final = len("↓ …")
_USUAL_WIDTH: Final = 32
_MAX_CACHED: Final = 20_000
_CHECKSUM_LETTERS: Final = "bcdfghjkmnpqrstvwxz"
_CHECKSUM_ATTEMPTS: Final = 20
_PARTITION: Final = re.compile(r"(.+)(-\d{1,6})")
_VERSION: Final = re.compile(r".v\d+")
_ONES: Final = re.compile("1+")


class _Family:
    """All names of one kind. It outlives the lists that show some of them, and so do the labels that it caches."""

    def __init__(self, index: NameIndex) -> None:
        self.index = index
        self.label = lru_cache(_MAX_CACHED)(partial(_best_label, index))
        self.needed_width = lru_cache(_MAX_CACHED)(partial(_needed_width, index))


class KnownNames:
    """The names that exist, by kind. A label differs from all of its kind, whichever are listed beside it."""

    def __init__(self) -> None:
        self._families: dict[str, _Family] = {}

    def update(self, kind: str, parts: Sequence[Sequence[str]]) -> None:
        """Replace the names of one kind. Their labels are kept if the names are the same."""
        if kind not in self._families or self._families[kind].index.parts != tuple(parts):
            self._families = {**self._families, kind: _Family(NameIndex(parts))}

    def clear(self) -> None:
        self._families = {}

    def family_of(self, name: str) -> _Family | None:
        return next((family for family in self._families.values() if name in family.index), None)


KNOWN_NAMES: Final = KnownNames()
"""Shared by all widgets, because any line of text may contain a name, and one cluster is displayed at a time."""


class Labels:
    """The labels of one list of names. Each is computed on first use, and no two of a width are the same."""

    def __init__(self, index: NameIndex, title_width: int = _TITLE_WIDTH) -> None:
        self.index = index
        self._heading_width = title_width + _TITLE_MARGIN
        self._labels: dict[tuple[str, int, str], str] = {}
        self._prefixes: dict[int, str] = {}
        self._taken: set[tuple[str, int, str]] = set()

    def prefix(self, width: int) -> str:
        """Return the shared leading words that a heading of `width` cells can show, or nothing if the names fit."""
        if self.index.longest <= width:
            return ""
        if width not in self._prefixes:
            self._prefixes[width] = self._choose_prefix(width)
        return self._prefixes[width]

    @cached_property
    def _prefix_ends(self) -> list[int]:
        """Return the lengths that a prefix can have, in ascending order. A lone name is never split."""
        names = self.index.names
        shared = self.index.shared_start
        if not names or names[0] == names[-1]:
            return []
        words = WORD.finditer(names[0], 0, len(shared) + 1)
        starts = [word.start() for word in words if word.start() >= _MIN_PREFIX_WIDTH]
        # Dots divide a name more strongly than hyphens: `eu-west-1` is easier to read in one piece.
        return [at for at in starts if shared[at - 1] == "." or "." not in shared[:at][-_WORD_WIDTH:]]

    def _choose_prefix(self, width: int) -> str:
        shared = self.index.shared_start
        ends = [end for end in self._prefix_ends if text_width(shared[:end]) + self._heading_width <= width]
        enough = (end for end in ends if self.index.longest - end <= width)
        return shared[: next(enough, max(ends, default=0))]

    @cached_property
    def full_width(self) -> int:
        """Return the width at which the heading and the rows together show every name in full."""
        longest = self.index.longest
        return min([longest, *(max(longest - end, end + self._heading_width) for end in self._prefix_ends)])

    @cached_property
    def needed_width(self) -> int:
        """Estimate the width at which every label shows its distinguishing words, below the shared prefix."""
        skipped = len(self.prefix(min(self.full_width, _USUAL_WIDTH)))
        widths = [skipped + self._heading_width if skipped else 0]
        for name in self.index.sample:
            family = KNOWN_NAMES.family_of(name)
            widths.append(
                family.needed_width(name, skipped) if family else _needed_width(self.index, name, skipped)
            )
        return max(widths)

    def label(self, name: str, width: int, prefix: str = "") -> str:
        """Return a name's label of at most `width` cells. It omits `prefix`, which the caller shows elsewhere."""
        rest = name.removeprefix(prefix)
        if text_width(rest) <= width:
            return rest
        key = (name, width, prefix)
        if key not in self._labels:
            candidates = _candidates(self.index, name, len(name) - len(rest), width)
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
        found = _PARTITION.fullmatch(name) if len(name) > width and not KNOWN_NAMES.family_of(name) else None
        if found and (name not in self.index or KNOWN_NAMES.family_of(found[1])):
            return self.suffixed_label(found[1], found[2], width)
        return self.label(name, width)


def _cut_name(name: str, width: int) -> str:
    """Truncate a lone name to `width` cells. Most cells go to its end, because names tend to start alike."""
    if text_width(name) <= width:
        return name
    first = WORD.search(name)
    start = head(name, max(width // 4, first.end() if first and first.end() < width // 2 else 0))
    return start + cut_start(name, width - text_width(start))


def _best_label(index: NameIndex, name: str, skipped: int, width: int) -> str | None:
    """Return a label that differs from the other names, or None if there are none or the width is too small."""
    draft = _Draft(name, index, skipped)
    return draft.text() if not draft.is_alone and draft.fill(width) else None


def _needed_width(index: NameIndex, name: str, skipped: int) -> int:
    return _Draft(name, index, skipped).needed_width()


def _candidates(index: NameIndex, name: str, skipped: int, width: int) -> Iterator[str]:
    """Yield the best label among all known names, the best within the list, and last resorts with a checksum."""
    if (family := KNOWN_NAMES.family_of(name)) and (label := family.label(name, skipped, width)):
        yield label
    draft = _Draft(name, index, skipped)
    if draft.is_alone:
        yield _cut_name(draft.name, width)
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
        self._index = index
        self._skipped = skipped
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
        """Keep a word if it fits. A word that no other name has may be cut, unless it contains digits.

        A short or cut word would be noise between two ellipses, so it must continue what is shown.
        """
        word = self.name[start:end]
        is_stray = len(word) <= _SHORT_WORD_WIDTH and end < len(self.name) and not self._adjoins(start, end)
        if is_stray or self._add(_bits(start, end), width):
            return
        if word.isalpha() and self._counts[word] <= 1 and (not start or self._adjoins(start, start + 1)):
            for cut in range(end - 1, start + _SHORT_WORD_WIDTH, -1):
                if self._add(_bits(start, cut), width):
                    return

    def _adjoins(self, start: int, end: int) -> bool:
        """Return whether at most a separator lies between these characters and those that are kept."""
        return bool(_bits(max(0, start - 2), end + 2) & self._kept)

    def _stems(self) -> Iterator[tuple[int, int]]:
        """Yield the words that a suffix only qualifies, as in `telemetry.v2`, or `invoice_items` beside `invoices`."""
        forks = {fork for fork, _, _ in self._forks}
        for count, start, end in reversed(self._words):
            if count < self._everywhere and (end in forks or _VERSION.fullmatch(self.name, end)):
                yield start, end

    def needed_width(self) -> int:
        return self._width(self._all_forks(_WORD_WIDTH))

    def fill(self, width: int) -> bool:
        """Choose the characters for `width` cells, and return whether they tell the name from all others."""
        if not (self._add_ends_and_forks(width) or self._add_forks(1, width)):
            return False
        for start, end in (*self._stems(), *self._rare_words()):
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

    def _add_ends_and_forks(self, width: int) -> bool:
        """Keep the first and last words, and return whether they leave enough room to tell the name apart."""
        if not self._words:
            return False
        first_end = self._words[0][2]
        last_start = self._words[-1][1]
        if not self._skipped and first_end <= _MAX_END_WIDTH:
            self._kept |= _bits(0, first_end)
        if len(self.name) - last_start <= _MAX_END_WIDTH:
            self._kept |= _bits(last_start, len(self.name))
        if self._kept and self._add_forks(_MIN_FRAGMENT_WIDTH, width):
            return True
        self._kept = 0
        return False

    def _add_forks(self, min_size: int, width: int) -> bool:
        """Keep the words at the forks, cut to `min_size` characters if necessary. Return whether they fit."""
        if self._add(self._all_forks(_WORD_WIDTH), width) or self._add_later_forks(width):
            return True
        if not self._add(self._all_forks(min_size), width):
            return False
        self._grow_forks(range(min_size + 1, _WORD_WIDTH), width)
        return True

    def _add_later_forks(self, width: int) -> bool:
        """Keep whole words by omitting the first forks, if a later word implies them. Return whether that fits."""
        forks = self._forks
        for count in range(1, len(forks)):
            self._forks = forks[count:]
            kept = self._all_forks(_WORD_WIDTH)
            if self._width(self._kept | kept) > width:
                continue
            words = (
                self.name[start:end][:_WORD_WIDTH]
                for at, start, end in self._forks
                if at - start < _WORD_WIDTH
            )
            omitted = forks[count - 1][0] + self._skipped
            if any(word.isalpha() and self._index.implied_length(word) > omitted for word in words):
                return self._add(kept, width)
            break
        self._forks = forks
        return False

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
