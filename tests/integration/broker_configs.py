"""Broker configs that the administration tests change."""

ON_TOPIC = 1
ON_BROKER = 2
"""The ConfigSource values of a topic override and of a dynamic per-broker config."""
