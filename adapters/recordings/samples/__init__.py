"""The sample records of `ktui demo`.

No recording holds record data, not even the demo's. `logs.py` generates records for its topics, and `brokers.py` serves
them in memory over Kafka's protocol, so the demo runs the same tail, filters and counts as a live console.
"""
