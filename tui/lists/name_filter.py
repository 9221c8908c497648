"""What is typed after `/`: a part of a name, `!part` for all others, `~regular expression`.

In a part `*` stands for any text, as in patterns of topics; `pay.*` is taken for the same.
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from time import perf_counter
from typing import Final

from ktui.adapters.typed.expressions import TakesTooLong, is_found, load_behind
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, Run, Tone

_ANY_TEXT: Final = re.compile(r"(?:\.?\*)+")
_OF_EXPRESSIONS: Final = re.compile(r"[\^$|\\\[(+]")
"""Signs that stand in no name of a topic."""
_AT_FIRST_S: Final = 1.0
_EACH_S: Final = 0.002
"""Of computing for a name, on average: thousands of names that take a little too long stop the screen as well."""


class _Expression:
    def __init__(self, source: str) -> None:
        self.why_not: str | None = None
        """Why it cannot be used."""
        self._credit_s = _AT_FIRST_S
        """Left for the names to come; each brings some."""
        try:
            with warnings.catch_warnings(
                action="ignore", category=FutureWarning
            ):  # It would stand on the screen.
                self._compiled = re.compile(source, re.IGNORECASE)
        except (re.error, OverflowError, RecursionError) as error:
            self.why_not = f"invalid regular expression: {error}"

    def fits(self, name: str) -> bool | None:
        """None: that cannot be told."""
        if self.why_not is not None:
            return None
        begun = perf_counter()
        try:
            found = is_found(self._compiled, name)
        except TakesTooLong:
            found = None
        self._credit_s += _EACH_S - (perf_counter() - begun)
        if found is None or self._credit_s < 0:
            self.why_not = "this regular expression is too slow: use fewer + and * operators"
            return None
        return found


@dataclass(frozen=True)
class NameFilter:
    """Matches names without regard to case. An expression that cannot be used matches nothing and says why."""

    text: str = ""

    @property
    def is_empty(self) -> bool:
        return not self._body

    @property
    def is_inverse(self) -> bool:
        return self.text.lstrip().startswith("!")

    @property
    def _body(self) -> str:
        return self._bare.removeprefix("~").lstrip() if self._is_expression else self._bare.rstrip()

    @property
    def _bare(self) -> str:
        """Without what is before it; names that were pasted bring blanks."""
        return self.text.lstrip().removeprefix("!").lstrip()

    @property
    def _is_expression(self) -> bool:
        return self._bare.startswith("~")

    @property
    def nothing_text(self) -> str:
        """What stands where no row does."""
        text = f"No matches for /{safe(self.text)}. Press esc to clear the filter."
        if self._is_expression or _OF_EXPRESSIONS.search(self._body) is None:
            return text
        return f"{text} For a regular expression, use /~{safe(self._body)}"

    @property
    def remark(self) -> Line:
        """What stands beside the title; nothing where all is shown."""
        if self.is_empty:
            return ()
        return (Run(safe(self.error), Tone.BAD) if self.error else Run(f"/{safe(self.text)}", Tone.ACCENT),)

    @property
    def error(self) -> str | None:
        """Why an expression cannot be used, as far as that is known."""
        return self._expression.why_not if self._is_expression else None

    @cached_property
    def _expression(self) -> _Expression:
        return _Expression(self._body)

    @cached_property
    def matches(self) -> Callable[[str], bool]:
        """Whether a name is shown."""
        if self._is_expression:
            load_behind()
        if self.is_empty:
            return lambda name: True
        inverse = self.is_inverse
        if self._is_expression:
            fits, is_wanted = self._expression.fits, not inverse
            return lambda name: fits(name) is is_wanted
        if "*" in self._body:
            first, *rest = map(re.escape, _ANY_TEXT.split(self._body))
            # The first place of each part is as good as any other: what follows is not looked for again and again.
            parts = (first, *(f"(?>.*?{part})" for part in rest))
            search = re.compile("".join(parts), re.IGNORECASE | re.DOTALL).search
            return lambda name: (search(name) is None) is inverse
        wanted = self._body.lower()
        return lambda name: (wanted not in name.lower()) is inverse
