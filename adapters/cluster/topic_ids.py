"""Formats topic IDs."""

import base64


def topic_id_text(topic_id: bytes | None) -> str | None:
    """Format a topic ID as Kafka's tools do, in URL-safe base64 without padding."""
    if topic_id is None:
        return None
    return base64.urlsafe_b64encode(topic_id).decode("ascii").rstrip("=")
