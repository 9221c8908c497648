"""Builds the Linux bundle: an archive with ktui, its extras and a Python, which runs wherever it is unpacked.

Start with `archive.py`. `conda.py` installs the pinned Python, and `elf.py` checks what the host must provide.
This package uses only the standard library, so `python3 dev.py bundle` does not need `.venv`.
"""
