"""The HTTP client for Schema Registry, Kafka Connect, token endpoints, alerts and broker metrics.

Start with `client.py`, which has the rules for credentials and redirects. Every failure is an `HttpError`, whose
`Outcome` says what happened to the request (`errors.py`). Only a throttled request is ever resent (`rate_limit.py`).

`transport.py` and `connections.py` send one request with urllib3. They are imported by the first request, so that
commands without HTTP do not load the library.
"""
