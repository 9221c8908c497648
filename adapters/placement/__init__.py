"""Plans where replicas go: to balance disk usage, to drain a broker, or to change the replication factor.

Start in `model.py`, which defines the layout that is planned from and the plan that results. Everything here is
pure and deterministic.
"""
