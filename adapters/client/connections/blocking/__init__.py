"""Protects ZooKeeper-mode brokers from requests that block while ZooKeeper is down.

Such a broker serves some requests by calling ZooKeeper on a request handler thread, with no timeout. The thread stays
blocked after the client has gone, and a broker without free handlers serves nobody. `classify.py` lists these requests.
Every lane passes them through `guard.py`, which allows one unanswered request per broker. `slots.py` enforces that
limit across processes. Requests to KRaft brokers never get here.
"""
