"""Finds open transactions, and determines whether each one is live, completing or hanging.

Start with `verdict.py`, which holds the decision. `diagnosis.py` collects the evidence for it from the brokers.

A cluster-wide scan (`poller.py`) has two steps. `stable_offsets.py` finds the partitions whose last stable offset
is below the high watermark, and `examination.py` gets a verdict on the transactions that are open there.
"""
