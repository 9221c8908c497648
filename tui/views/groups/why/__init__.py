"""The screen that diagnoses why a consumer group is lagging.

Start with `view.py`. `rows.py` builds the table, and `explanations.py` turns findings into sentences.
"""
