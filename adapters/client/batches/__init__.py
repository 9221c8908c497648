"""Record batches: decoding those of a Fetch response, only as far as a search needs, and building new ones.

Fetch is encoded, and its envelope decoded, by hand (`client/requests/fetch_wire.py`). Start with `verified.py`,
which finds the batches and verifies their checksums and offsets. A batch that lacks the bytes that every match must
contain is then skipped before any record is created. The other batches go to aiokafka's compiled reader
(`compiled_reader.py`). The next fetch is in flight while the previous response is processed. Matched records stay as
bytes until they are displayed (`records/lazy_records.py`). A batch that would decompress to more than 64 MiB is
skipped and counted as damaged.

`builder.py` goes the other way, from records to the bytes of a Produce request.
"""
