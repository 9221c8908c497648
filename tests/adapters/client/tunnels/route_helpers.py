"""Shared helpers for tests of tunnel routes."""

import psutil

from ktui.adapters.client.connections.request_frames import RawRequest
from tests.adapters.client.connections.stub import METADATA

REQUEST = RawRequest(METADATA, 12, b"", is_flexible=True)


def children(part: str) -> list[psutil.Process]:
    """Return the child processes whose command line contains this text."""
    found = []
    for child in psutil.Process().children(recursive=True):
        try:
            if part in " ".join(child.cmdline()) and child.status() != psutil.STATUS_ZOMBIE:
                found.append(child)
        except psutil.NoSuchProcess:
            continue
    return found
