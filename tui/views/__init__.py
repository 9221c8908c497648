"""The console's screens and their base classes.

Each screen has its own package, usually with a `view.py` for the widget and a `rows.py` for the pure functions
that build its rows. Start with `View` in `view.py`, then read `TableView` in `table_view.py` and `TabbedView`
in `tabbed_view.py`. `pages.py` creates the views and switches between them.
"""
