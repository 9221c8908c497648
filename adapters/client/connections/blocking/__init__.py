"""Protects ZooKeeper-mode brokers from requests that block while ZooKeeper is down.

Such a broker serves some requests by calling ZooKeeper on a request handler thread, with no timeout. The thread stays
blocked after the client has gone, and a broker without free handlers serves nobody. `classify.py` lists these requests.
Every lane passes them through `guard.py`, which asks `policy.py` whether the process may send them at all. It then
allows one unanswered read per process, and one request per broker across a user's processes (`slots.py`).
Requests to KRaft brokers never get here.
"""
