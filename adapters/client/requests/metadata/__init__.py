"""Metadata (3): `request.py` builds a request that cannot create a topic, and `decoder.py` decodes the response.

The decoder is written for speed and tested against kio. It slices columns out of the response's bytes, and skips any
topic whose bytes have not changed since the previous response.
"""
