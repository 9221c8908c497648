"""One-cell ASCII replacements for the symbols that the application draws. Importing them does not load Textual."""

from typing import Final

_REPLACEMENTS: Final = {
    "▁▂▃▄▅▆▇█": "_.:-=+*#",
    "●○◆▲▼✕✓■": "o.@!vx+*",
    "…·≈▏": "~.~|",
    "→←↑↓▸▾▶▼◂›": "><^v>v>v<>",
    "×┊╌≥": "x:~>",
    "⣀⣤⣶⣿": ",;/%",
    "⢀⢄⢔": ",;/",
    "⡀⡄⡆⡇": "_:!|",
    "─━│┃┌┐└┘├┤┬┴┼╭╮╰╯": "-=||+++++++++++++",
    "▔▕▎▊▌▐▀░▒▓": "-|||>|-.:#",
}
TABLE: Final = str.maketrans({
    sign: plain for signs, plains in _REPLACEMENTS.items() for sign, plain in zip(signs, plains, strict=True)
})  # fmt: skip
REPLACED_SYMBOLS: Final = frozenset("".join(_REPLACEMENTS))
"""The characters that have an ASCII replacement."""
