"""`dev.py bench`: compares the counted costs of the working tree with those of the last release.

Start with `scenarios.py`. A scenario drives a real ktui process (`process.py`) by its command line and its terminal, so
it works on both versions. The brokers run outside that process, and their work is not counted.
"""
