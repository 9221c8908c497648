"""Checks that the main features work over a connection."""

from __future__ import annotations

from pathlib import Path

from tests.integration.secured import Secured


def does_it_all(secured: Secured, listener: str, config: Path, topic: str) -> None:
    """Creates, lists, writes, tails and deletes."""
    layout = ("--partitions", "2", "--replication-factor", "1")
    secured.done(listener, config, "topic", "create", topic, *layout)
    assert topic in secured.client.look().topics
    assert topic in secured.done(listener, config, "topic", "list")
    secured.done(listener, config, "produce", topic, typed=f"to {topic}\n")
    assert f"to {topic}" in secured.done(listener, config, "tail", topic)
    secured.done(listener, config, "topic", "delete", topic, "--confirm", topic)
    assert not secured.client.topic(topic)
