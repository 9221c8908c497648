"""Totals of several topics, from data that has already been read.

`prefixes.py` groups topics by name, `totals.py` sums a group, and `history.py` sums its rates over time.
"""
