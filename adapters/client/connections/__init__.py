"""Connections to brokers and controllers: resolve, connect, authenticate, send a request and read its response.

`pool.py` provides a `Link` to a node on a lane. A broker serves one request per connection at a time, so requests that
can be slow have lanes of their own, each with its own connection. `identity.py` verifies the cluster ID of each new
connection before the pool uses it.

Some requests block a ZooKeeper-mode broker's request handler until ZooKeeper is back. `lane_connection.py` passes
all of them through the guard in `blocking/`, whose `policy.py` denies them unless their `Purpose` and ZooKeeper's
state allow them. Reads of topic configs avoid them through one reader (`adapters/zookeeper/configs/`), whose
`route.py` tells an outage from a lack of access.

aiokafka's connection class is the transport, and only `aiokafka_imports.py` imports it. `frame_reader.py`
assembles each response in one buffer, because allocation was most of the cost of large responses. API versions
are negotiated per connection, and `codec.py` can send any request that kio knows.
"""
