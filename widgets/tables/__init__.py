"""A virtualised table that draws only its visible rows.

Start with `rows.py` for the row model, then `big_table.py` for the widget.
"""
