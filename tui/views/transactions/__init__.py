"""The screen that lists open transactions. `view.py` requests the scans, and `rows.py` builds the text."""
