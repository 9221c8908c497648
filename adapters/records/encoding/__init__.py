"""Encoding of JSON to record keys and values with a schema: the inverse of `records/decoding/`.

Start with `topic_encoders.py`, which fetches the schemas of a topic from the registry. Data that does not match
its schema raises `SchemaMismatchError`, which names the field.
"""
