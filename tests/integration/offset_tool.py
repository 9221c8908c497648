"""Settings for comparisons with Kafka's consumer groups tool."""

from __future__ import annotations

WITH_TOOL = "3.6.2"
"""The release to run the tool from. Later releases have it in a jar that the sandbox does not download."""
