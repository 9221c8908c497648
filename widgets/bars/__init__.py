"""Single-line widgets for the status, tabs, key hints, filter and command line.

Start with `prompt_bar.py`, the base class of the filter bar and the command bar.
"""
