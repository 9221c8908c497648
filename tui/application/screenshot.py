"""Saving the screen as SVG and text files in the current directory."""

import re
from collections.abc import Iterable
from typing import Any, Final

from textual.app import App

from ktui.tui.exports.new_files import write_new_files
from ktui.tui.text.chart_data import file_stem

_FONTS: Final = re.compile(r"@font-face\s*\{.*?\}\s*", re.DOTALL)
"""The font rules in Textual's screenshots, which would make the viewer fetch fonts from a third party."""


def save_screenshot(app: App[Any], name: str, now: float) -> str:
    """Save the screen as SVG and text files, and return a message with their location or the error."""
    svg = _FONTS.sub("", app.export_screenshot(title="ktui"))
    svg = svg.replace("<svg ", '<svg xml:space="preserve" ', 1)  # Otherwise librsvg drops leading spaces.
    files: dict[str, Iterable[str]] = {"svg": [svg]}
    # A private Textual attribute that may be removed.
    compositor = getattr(app.screen, "_compositor", None)
    if compositor is not None:
        files["txt"] = (f"{strip.text.rstrip()}\n" for strip in compositor.render_strips())
    return write_new_files(file_stem(name, now), files)
