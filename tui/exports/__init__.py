"""Export of events, records and tables for files and scripts.

`event_json.py` and `record_json.py` define the JSON formats, `csv_table.py` formats CSV, and `new_files.py`
writes the files.
"""
