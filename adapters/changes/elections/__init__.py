"""Predicts the result of an unclean leader election.

`forecast.py` holds the rules and does no I/O. `survey.py` reads their inputs from the cluster, and `plan_text.py`
describes the result.
"""
