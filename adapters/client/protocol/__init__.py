"""The parts of Kafka's wire protocol that requests share. Nothing here does I/O.

It has the primitive types, error codes, ACL operation bit fields and compression codecs. The message tables
(`plain_messages.py`, `polled_messages.py`) cover the requests that every start sends, so that kio need not be imported.
"""
