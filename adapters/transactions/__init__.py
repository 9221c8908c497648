"""Determines whether an open transaction is live, completing or hanging.

Start with `verdict.py`, which holds the decision. `diagnosis.py` collects the evidence for it from the brokers.
"""
