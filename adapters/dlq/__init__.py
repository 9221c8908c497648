"""Reads dead letters: records that an application failed to process and wrote to a dead-letter topic.

`conventions.py` lists the headers in which frameworks report a record's origin and failure, `dead_letter.py` parses
them, and `causes.py` counts a topic's dead letters by cause. `journal.py` records which were sent back. Nothing
here writes to a cluster, because sending back is a change (`adapters/changes/dlq/`).
"""
