"""Reads ACLs, SCRAM users and quotas, and evaluates what the ACLs allow a principal to do.

Start with `model.py` for the data and `evaluate.py` for authorization. `queries.py` fetches the data with the
requests in `requests/`.
"""
