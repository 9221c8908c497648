"""Decoding of record keys and values to text.

Supports plain formats, and Avro, Protobuf and JSON Schema through a Schema Registry or schema files. Start with
`decoder.py`: every record passes through it on the way to a screen, the clipboard or a file, and it applies the
masks. `batch_reader.py` applies it to whole batches. Schemas are fetched in threads. Until a schema has loaded,
the raw bytes are shown with a note.
"""
