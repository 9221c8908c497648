"""Reads the topic configs of a ZooKeeper-mode cluster without putting its brokers at risk.

A broker that is asked for topic configs blocks a request handler for as long as ZooKeeper is down. `reader.py`
therefore reads the znodes, through the session that `access.py` provides. Otherwise it asks one random broker, if
`client/connections/blocking/policy.py` allows that, and a console falls back to `last_values.py`.
`route.py` decides whether a failed dial means an outage or a lack of access.
"""
