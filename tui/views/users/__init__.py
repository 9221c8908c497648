"""The screen that lists SCRAM users. `view.py` loads the users, and `rows.py` builds the rows."""
