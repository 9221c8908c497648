"""Framed dashboard panels with selectable rows.

`panel.py` defines a panel, and `board.py` is the widget that shows several of them.
"""
