"""Settings for comparisons with Kafka's consumer groups tool."""

from __future__ import annotations

WITH_TOOL = "3.6.2"
"""Later releases have the tool in a jar that no sandbox needs."""
