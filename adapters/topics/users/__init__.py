"""Finds who uses or owns a topic: groups, Kafka Streams, connectors, MirrorMaker and Schema Registry.

Start with `search.py`, which runs one check per kind of user and returns the `TopicUsers` of `model.py`. The checks
are in `groups.py`, `streams.py`, `mirrors.py` and `connectors.py`, and `sources.py` caches what they read. `names.py`
guesses an owner where there is no evidence. `quick.py` is the limited search of the Topic screen and `topic describe`.
`wording.py` names a user in the same way for plans and screens.
"""
