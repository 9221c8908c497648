"""Runs many reassignments a few at a time per broker, and keeps a journal so that another process can continue.

Start in `runner.py`, whose loop reads the cluster (`cluster_watch.py`), starts the moves that have a free slot
(`queue.py`) and room on disk (`disks.py`), and keeps the throttles in step (`throttles.py`). Every change to the
cluster is written to the journal first (`journal.py`, `journal_file.py`). `abandon.py` ends a run early.
"""
