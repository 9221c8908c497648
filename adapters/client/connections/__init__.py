"""Connections to brokers and controllers: resolve, dial, log in, send a request, read its answer.

aiokafka's connection class is the transport; only `lean_aiokafka.py` imports it. `frame_reader.py` assembles each
answer once, because allocating memory was most of the cost of large answers. `pool.py` gives a `Link` to a
node on a lane. A broker serves one request of a connection at a time, so a question that may hang has a
lane of its own, with its own time-out and connection.

Some requests block a ZooKeeper-mode broker's request handler until ZooKeeper is back. `lane.py` passes all of
them through the guard in `blocking/`.

`identity.py` verifies the cluster id of each new connection before the pool hands it out.

Versions are negotiated for each connection. `codec.py` sends any request that kio knows.
"""
