"""The gate that every automatic request passes. It enforces the traffic limit and remembers refusals.

`activity.py` marks requests as automatic. The pool's links send them through `gate.py`, which holds them while
`budget.py` is overdrawn. Only a decoded response shows a denial, so the request functions consult `denials.py`.
Commands and the user's actions are never held, counted or answered from memory.
"""
