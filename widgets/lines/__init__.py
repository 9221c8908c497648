"""Widgets that display lines of styled text.

`line_widget.py` is the base for single lines, `lines_panel.py` scrolls a fixed list, and `tail_lines.py`
follows an endless stream.
"""
