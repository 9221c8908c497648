"""The gate that every automatic request passes. It enforces the traffic limit and remembers refusals.

`activity.py` marks requests as automatic. The pool's links send them through `gate.py`, which holds them while
`budget.py` is overdrawn. Only a decoded response shows a denial, so the request functions consult `denials.py`.
Commands and the user's actions are never held, counted or answered from memory.

Everything that a live cluster runs, and every repeat of a `PeriodicReader`, is automatic.

- Timeouts stand still at the gate. Call `take_turn` before requests that are timed, or whose results are compared.
- A request function that can be denied uses `denials.py`. Pollers need no backoff for denials.
- `tests/adapters/live/test_footprint.py` lists all that an idle console may send.
"""
