"""Parses each style sheet once per process. Textual would parse it again for every app."""

from typing import Any, Final

import pytest
from textual.css.model import RuleSet
from textual.css.stylesheet import Stylesheet

_PARSE: Final = Stylesheet._parse_rules
_parsed: Final[dict[object, list[RuleSet]]] = {}


def _parse_once(sheet: Stylesheet, *source: Any, **options: Any) -> list[RuleSet]:
    """Return cached rules, which depend only on the source and the theme's variables."""
    key = (source, tuple(options.items()), tuple(sheet._variables), tuple(sheet._variables.values()))
    if (rules := _parsed.get(key)) is None:
        rules = _parsed[key] = _PARSE(sheet, *source, **options)
    return rules


def parse_styles_once(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Stylesheet, "_parse_rules", _parse_once)
    patch.setattr(RuleSet, "__hash__", object.__hash__)  # Textual also hashes by identity, but in Python.
