"""Long-term recording of one cluster as a directory of hourly files, each named after its start time.

Each file is a complete recording that can be copied and played on its own. Old files are deleted, so freeing
space never requires a copy. `writer.py` writes the directory, and `tape.py` plays its files as one tape.
"""
