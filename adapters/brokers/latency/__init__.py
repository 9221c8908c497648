"""Finds slow brokers and the cause, without writing any records.

`poller.py` collects the evidence: response times (`probe.py`, `responses.py`) and the brokers' own metrics
(`activity.py`). Start reading at `diagnosis.py`, which judges it.
"""
