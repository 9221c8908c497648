"""Checks that the main features work over a connection."""

from pathlib import Path

from tests.integration.secured import Secured


def check_main_features(secured: Secured, listener: str, config: Path, topic: str) -> None:
    """Create a topic, list it, produce to it, tail it and delete it."""
    layout = ("--partitions", "2", "--replication-factor", "1")
    secured.done(listener, config, "topic", "create", topic, *layout)
    assert topic in secured.client.metadata().topics
    assert topic in secured.done(listener, config, "topic", "list")
    secured.done(listener, config, "produce", topic, typed=f"to {topic}\n")
    assert f"to {topic}" in secured.done(listener, config, "tail", topic)
    secured.done(listener, config, "topic", "delete", topic, "--confirm", topic)
    assert not secured.client.topic(topic)
