"""Export of events and records for files and scripts.

`event_json.py` and `record_json.py` define the JSON formats, and `new_files.py` writes the files.
"""
