"""From the bytes of a Fetch answer to records, and no further than a search needs.

Fetch is encoded and its envelope decoded by hand (`requests/fetch_wire.py`). Batches are walked by their headers
(`walk.py`): one whose bytes lack what every match contains is passed over before any record is made. Its checksum is
not verified, because that would cost more than the search. The rest goes to aiokafka's compiled reader. The next
fetch is under way while the last answer is worked through. Matched records stay bytes until somebody looks at them
(`records/lazy_records.py`). A batch that would unpack to more than 64 MiB is passed over and counted as damaged.

`builder.py` goes the other way, from records to the bytes of a Produce request.
"""
