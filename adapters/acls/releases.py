"""Compares the brokers' releases with the one that changed an authorization rule."""

import re
from collections.abc import Iterable
from typing import Final

_RELEASE: Final = re.compile(r"(\d+)\.(\d+)")


def are_at_least(first: tuple[int, int], releases: Iterable[str | None]) -> bool | None:
    """Return whether the releases are `first` or later, or None if one is unknown or they differ in that."""
    matches = (_RELEASE.search(release or "") for release in releases)
    results = {None if found is None else (int(found[1]), int(found[2])) >= first for found in matches}
    return results.pop() if len(results) == 1 else None
