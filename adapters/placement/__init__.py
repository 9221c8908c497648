"""Plans where replicas go: to balance disk usage, to drain a broker, or to change the replication factor.

Start in `model.py`, which defines the layout that is planned from and the plan that results. The entry points are
in `balance.py` and `replicas.py`. Both work on a `Placement` (`placement.py`), which enforces the rules of every
move: rack spread, one replica per broker, and disk room (`disk_room.py`).

`search.py` first finds how low the fullest broker can get, and then the cheapest way to get close to that. Greedy
moves (`greedy.py`) do the bulk of both, and a bounded tabu search (`tabu.py`) finds the swaps. Clusters of every size
take the same steps. Everything here is pure and deterministic.
"""
