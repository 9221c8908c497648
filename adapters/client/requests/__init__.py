"""One Kafka request per module: a function that sends it over a `Link` and returns a typed response.

These functions do not route or retry; `KafkaClient` does. An error code becomes a `RequestError`. Group and ACL
requests are in `groups/requests` and `acls/requests`. Metadata and ListOffsets responses are large and frequent, so
they have hand-written decoders in `metadata/` and `offsets/`.
"""
