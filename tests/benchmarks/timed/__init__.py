"""Times ktui on real clusters, in turns with the last release."""
