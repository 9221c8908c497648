"""What ktui works out about brokers: which one is slow (`latency/`), and whether one is safe to stop.

A broker's model and state are in `cluster/`, and `polling/` finds out whether it responds.
"""
