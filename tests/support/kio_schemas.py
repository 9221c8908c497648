"""kio's schema lookups with a cache. Stub brokers need two for each request, and kio imports a module for each."""

from functools import cache

from kio import index

load_request_schema = cache(index.load_request_schema)
load_response_schema = cache(index.load_response_schema)
