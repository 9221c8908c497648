"""A Kafka cluster in memory, which serves Kafka's requests, so that the real client, admin and executor run on it.

    cluster = SimulatedCluster(topics={"orders": 3})
    cluster.drop_next(ApiKey.DELETE_TOPICS)
    executor = ChangeExecutor(cluster.admin, cluster.target)
    ...
    assert [api for api, _ in cluster.changes] == [ApiKey.DELETE_TOPICS]

Start with `cluster.py`, `state.py` and `faults.py`. Every other part holds the state and the handlers of one area.
Requests are passed in process, unless a test uses `connected()` to put the real pool on socket pairs.

`contract.py` lists the behavior that is checked against real Kafka.
"""
