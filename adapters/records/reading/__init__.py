"""Reading of topics for a tail, with one reader per broker and one coordinator.

A tail uses no consumer group, offset commits or fetch sessions. A partition moves to a new reader only after
the old reader has processed everything it fetched, so each record arrives once and in order. Records of aborted
transactions are hidden unless requested, and offsets behind an open transaction are counted.

Start with `start.py`, which starts a tail, then `engine.py` (the coordinator), `reader.py` and `scanner.py`.
"""
