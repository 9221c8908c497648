"""Styled text runs, and the functions that measure, fit and render them.

Start with `cells.py` for the types, `fitting.py` for truncation and padding, and `tones.py` for the colours.
"""
