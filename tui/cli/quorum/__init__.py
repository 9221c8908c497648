"""The `ktui quorum` commands. `commands.py` declares them."""
