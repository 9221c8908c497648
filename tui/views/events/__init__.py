"""The screen that shows cluster events grouped by cause.

Start with `view.py`. `rows.py` filters the timeline and builds the table, and `details.py` fills the panel
below it.
"""
