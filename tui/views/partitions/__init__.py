"""The Partitions screen and the page of one broker, which list leaders and in-sync replicas.

Start with `view.py`. `rows.py` builds the rows, `sorting.py` sorts them, and `changes.py` opens the dialogs for
leader elections and reassignments.
"""
