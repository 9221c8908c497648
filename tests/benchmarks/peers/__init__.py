"""Compares ktui with other Kafka tools, which take turns on the same clusters in one run."""
