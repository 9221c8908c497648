"""Topic ids as text."""

from __future__ import annotations

import base64


def topic_id_text(topic_id: bytes | None) -> str | None:
    """A topic id as Kafka's tools write it: URL-safe base64 without padding."""
    if topic_id is None:
        return None
    return base64.urlsafe_b64encode(topic_id).decode("ascii").rstrip("=")
