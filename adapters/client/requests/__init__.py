"""One Kafka request in each module: typed, with a refusal as an error.

Requests about groups and access rules are in `groups/requests` and `acls/requests`. Two answers are large,
are asked for all the time, and have decoders of their own: `metadata/` and `offsets/`.
"""
