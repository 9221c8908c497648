"""Reports which input lines a producer has stored when it stops early, and how to write the rest.

Partitions are written independently, so the stored lines need not be the first ones.
"""

import shlex
import time
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from ktui.adapters.common.state_directory import (
    write_private,
)
from ktui.frozen import frozen


@frozen
class LineReport:
    """The state of every input line. Those before `next_line` are stored, unless they are listed."""

    next_line: int = 1
    """The line from which on nothing is stored."""
    unwritten: tuple[int, ...] = ()
    unknown: tuple[int, ...] = ()
    """The lines that were sent, but neither acknowledged nor rejected."""
    file: Path | None = None
    """The file that lists `unwritten` and `unknown`, if they were saved."""

    @staticmethod
    def of(last_stored: int, unwritten: Iterable[int], unknown: Iterable[int]) -> LineReport:
        """Build the report from the last acknowledged line and the lines of all unacknowledged batches."""
        doubtful = tuple(sorted(unknown))
        last = max((last_stored, *doubtful[-1:]))
        return LineReport(last + 1, tuple(sorted(line for line in unwritten if line < last)), doubtful)

    @property
    def first_open(self) -> int:
        """Return the first line that is not known to be stored."""
        return min((*self.unwritten[:1], *self.unknown[:1], self.next_line))

    @property
    def _is_scattered(self) -> bool:
        return len(self.unknown) < self.next_line - self.first_open

    def saved(self, directory: Path) -> LineReport:
        """Save the lines to a file, if a sentence cannot list them. Without a file, `messages` gives other advice."""
        if not self._is_scattered:
            return self
        states = dict.fromkeys(self.unwritten, "unwritten") | dict.fromkeys(self.unknown, "unknown")
        text = "".join(f"{line} {states[line]}\n" for line in sorted(states))
        path = directory / f"unwritten-lines-{time.time_ns()}.txt"
        try:
            write_private(path, text.encode(), sync=True)
        except OSError:
            return self
        return replace(self, file=path)

    def messages(self) -> Iterator[str]:
        """Yield the state of the lines and the way to continue, or nothing if no line can be stored."""
        first = self.first_open
        last = self.next_line - 1
        if last < 1:
            return
        if first > 1:
            yield f"{_lines(1, first - 1).capitalize()} {'is' if first == 2 else 'are'} stored."
        if self._is_scattered:
            verb = "is" if len(self.unwritten) == 1 else "are"
            counts = [f"{len(self.unwritten):,} {verb} not stored"] if self.unwritten else []
            counts += [f"{len(self.unknown):,} may or may not be stored"] if self.unknown else []
            yield f"Of {_lines(first, last)}, {', '.join(counts)}, and the others are stored."
        elif self.unknown:
            yield f"{_lines(first, last).capitalize()} may or may not be stored."
        yield "No later line is stored."
        yield self._advice()

    def _advice(self) -> str:
        command = f"tail -n +{self.first_open}"
        risk = " That can duplicate the lines that may be stored." if self.unknown else ""
        listing = ""
        if self.file is not None:
            program = f"NR == FNR {{ todo[$1]; next }} FNR in todo || FNR >= {self.next_line}"
            command = f"awk '{program}' {shlex.quote(str(self.file))} -"
            listing = " The file lists the lines that are not known to be stored."
        elif self._is_scattered:
            risk = f" That duplicates the stored records of {_lines(self.first_open, self.next_line - 1)}."
        return f"To continue, filter the same input with `{command}`.{listing}{risk}"


def _lines(first: int, last: int) -> str:
    return f"line {first}" if first == last else f"lines {first} to {last}"
