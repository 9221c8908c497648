"""Terminal cell styles, and the minimal SGR escape sequences to switch between them."""

from functools import lru_cache
from typing import Final, NamedTuple

from rich.color import ColorSystem
from rich.style import Style
from textual.strip import Strip

_DEFAULT_FOREGROUND: Final = "39"
_DEFAULT_BACKGROUND: Final = "49"
_REVERSED: Final = "7"
_VISIBLE_ON_SPACES: Final = frozenset({"4", _REVERSED, "9", "21", "51", "52", "53"})
"""The SGR attributes that are visible on a space: underline, reverse, strikethrough and frames."""


class CellStyle(NamedTuple):
    """The style of a terminal cell, as SGR parameters for its attributes, foreground and background."""

    attributes: str = ""
    front: str = _DEFAULT_FOREGROUND
    """The foreground colour, or empty for a space, which shows no foreground."""
    back: str = _DEFAULT_BACKGROUND


PLAIN: Final = CellStyle()
"""The terminal's style after a reset."""


@lru_cache(4096)
def to_cell_style(style: Style, system: ColorSystem) -> CellStyle:
    """Convert a Rich style to SGR parameters for the given colour system."""
    foreground = style.color.downgrade(system).get_ansi_codes() if style.color else (_DEFAULT_FOREGROUND,)
    background = (
        style.bgcolor.downgrade(system).get_ansi_codes(foreground=False)
        if style.bgcolor
        else (_DEFAULT_BACKGROUND,)
    )
    cell_style = CellStyle(
        Strip.render_ansi(style.without_color, system), ";".join(foreground), ";".join(background)
    )
    return _without_reverse(cell_style) if cell_style.attributes == _REVERSED else cell_style


def _without_reverse(style: CellStyle) -> CellStyle:
    """Replace reverse video with swapped colours, so that spaces need no attribute.

    This applies only to extended colours, which terminals do not remap.
    """
    if not (style.front.startswith("38;") and style.back.startswith("48;")):
        return style
    return CellStyle("", f"38{style.back[2:]}", f"48{style.front[2:]}")


@lru_cache(4096)
def style_for_space(style: CellStyle) -> CellStyle:
    """Reduce a style to the parts that are visible on a space character."""
    return style if _is_visible_on_spaces(style) else CellStyle("", "", style.back)


def _is_visible_on_spaces(style: CellStyle) -> bool:
    """Return whether a style has an attribute, such as underline, that shows on a space."""
    return not _VISIBLE_ON_SPACES.isdisjoint(style.attributes.split(";"))


@lru_cache(4096)
def style_transition(now: CellStyle, wanted: CellStyle) -> tuple[str, CellStyle]:
    """Return the SGR sequence that switches the terminal from style `now` to `wanted`, and the resulting style."""
    if not wanted.front:
        wanted = CellStyle(back=wanted.back) if _is_visible_on_spaces(now) else now._replace(back=wanted.back)
    if now == wanted:
        return "", now
    if now.attributes != wanted.attributes:
        parameters = ["0", wanted.attributes]
        now = PLAIN
    else:
        parameters = []
    parameters += [new for old, new in zip(now[1:], wanted[1:], strict=True) if old != new]
    return f"\x1b[{';'.join(filter(None, parameters))}m", wanted
