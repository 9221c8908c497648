"""The builders of what ktui ships or publishes. `dev.py` runs them."""
