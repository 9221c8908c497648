"""The builders of what ktui ships or publishes, which `dev.py` runs, and the widget gallery."""
