"""May a broker or a controller be stopped now? What would break, and for whom one has to wait.

A yes needs positive evidence for every precondition: `preconditions.py` checks them, and `probes.py` sends the requests
that a snapshot cannot replace. Each precondition is verified, violated or unverified.

`model.py` holds the verdicts, `judge.py` finds them in a snapshot. Both are pure. `ask.py` makes that snapshot of
what every broker says now, and `round.py` follows a round of restarts by what `watched.py` sees.

What happens at every restart, however long one waits, is a warning: a topic with one copy is offline, and one that
needs all its copies in sync refuses writes. What goes away when one waits is a block.

A copy counts only if its broker answers now: after a crash the metadata shows the dead broker in sync for some seconds.
"""
