"""The console's screens and their base classes.

Each screen has its own package below its noun, usually with a `view.py` for the widget and a `rows.py` for the
pure functions that build its rows. Start with `View` in `view.py`, then read `TableView` in `table_view.py` and
`TabbedView` in `tabbed_view.py`. `pages.py` creates the views and switches between them.

A view returns a `Subject` (`tui/subject.py`) for each row: its object, its parents and what it
affects. `object_keys.py` derives the keys and their targets from it, and holds the released exceptions.
`tui/lists/query.py` parses a filter, and `tui/lists/matching.py` applies it to subjects.

Each type has one table and one page. `rows.py` in `topics/`, `partitions/` and `groups/` defines its
columns and cells. Other tables select from them and add their own (`tui/cells/derived_table.py`). A page's
tabs (`tui/resources/page_tabs.py`) share one entry in the navigation history.
"""
