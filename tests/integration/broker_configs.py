"""Broker configs that the administration tests change."""

from __future__ import annotations

ON_TOPIC, ON_BROKER = 1, 2
"""The ConfigSource values of a topic override and of a dynamic per-broker config."""
