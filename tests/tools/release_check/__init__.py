"""The release gate: `python3 dev.py release-check`."""
