"""Broker configs that the administration tests change."""

from __future__ import annotations

ON_TOPIC, ON_BROKER = 1, 2
"""ConfigSource: set on the topic itself, on one broker while it runs."""
