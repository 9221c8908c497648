"""Metadata (3): `request.py` asks in a way that cannot create a topic, `decoder.py` reads the answer.

Fast and odd, tested against kio: columns are cut out of the answer's bytes, and a topic whose bytes are as
before is not decoded.
"""
