"""Records to write: parsing input lines (`lines.py`), size limits, and batching for the client's producer."""
