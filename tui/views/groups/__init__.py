"""The consumer group screens.

Start with `view.py` for the group list, which uses `rows.py` and `details.py`. `group_view.py` and
`group_rows.py` show a single group, and `notes.py` has the warnings that both screens display.
"""
