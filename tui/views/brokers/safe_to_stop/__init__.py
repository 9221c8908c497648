"""The screen that checks whether brokers and controllers are safe to stop, and guides a rolling restart.

Start with `view.py`. `poller.py` keeps the verdicts up to date, `rows.py` and `details.py` present them, and
`restart_advice.py` describes the next step of the restart.
"""
