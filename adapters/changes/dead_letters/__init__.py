"""Sending dead letters back: which ones (`choice.py`), where to (`targets.py`), and batch by batch (`sending.py`).

A batch is one transaction: write its records, note it in the journal, commit, note that. Killed before the first note,
it was never committed. Killed after it, the next run ends the transaction by taking the same transactional id, and
reads in the target whether it was committed. So a reader of committed records sees each letter once.
"""
