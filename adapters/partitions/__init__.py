"""Plans where replicas go: to balance disk usage, to drain a broker, or to change the replication factor.

Start in `model.py`, which defines the layout that is planned from and the plan that results. The entry points are
in `balance.py` and `replicas.py`. Both work on a `Placement` (`placement.py`), which enforces the rules of every
move: one replica per broker, disk room (`disk_room.py`, `jbod.py`), rack spread and topic spread (`spread.py`).
Even disks come next, then leaders (`leaders.py`), and last the fewest bytes.

New brokers first get their share of every topic (`filling.py`).
`search.py` then finds how low the fullest broker can get, and the cheapest way to get close to that. Greedy
moves (`greedy.py`) do the bulk of both, and a bounded tabu search (`tabu.py`) finds the swaps.
Everything here is pure and deterministic.
"""
