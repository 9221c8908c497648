"""What the console remembers about a cluster between runs: events, sort orders, columns and navigation commands.

Each run writes a file of its own (`run_file.py`), so two consoles never need a lock. `store.py` reads and prunes a
cluster's files, `history.py` joins their events, and `memory.py` is what the rest of the console uses.
"""
