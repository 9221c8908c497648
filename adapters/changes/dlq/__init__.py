"""Sends dead letters back to their source topics (redrive).

Start with `selection.py`, which selects the records. `targets.py` chooses their partitions, and `sender.py`
sends them in batches.

Each batch is one transaction: write the records, add the batch to the journal, commit, then record the commit
in the journal. If the process is killed before the first journal entry, the batch was never committed. If it is
killed afterwards, the next run ends the transaction by using the same transactional ID, and reads the target
topic to find out whether it was committed. A read_committed consumer therefore sees each record once.
"""
