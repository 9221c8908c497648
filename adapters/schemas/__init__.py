"""Schema Registry subjects: their versions, the differences between versions, and compatibility checks.

Start with `subjects.py`, which wraps the blocking client that also decodes records
(`records/decoding/registry_client.py`) and is therefore called in threads. `subject_cache.py` loads data for
the console, and `check.py` checks compatibility.
"""
