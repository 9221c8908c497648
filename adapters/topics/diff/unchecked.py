"""Collects what a comparison could not check, so that a thousand topics with one cause make one line."""

import re
from collections import defaultdict
from typing import Final

from ktui.adapters.common.formats import first_few

_MAX_NAMES: Final = 3


class Unchecked:
    """The failed reads of one comparison, grouped by what was read and why it failed."""

    def __init__(self) -> None:
        self._names: defaultdict[tuple[str, str, str], dict[str, None]] = defaultdict(dict)
        self._reasons: dict[tuple[str, str, str], str] = {}

    def add(self, what: str, cluster: str, reason: object, name: str | None = None) -> None:
        """Note that `what` is unknown on a cluster, for the topic or group `name` or for all."""
        # Errors usually repeat the name, which must not keep them apart.
        key = what, cluster, str(reason) if name is None else _without_name(str(reason), name)
        self._reasons.setdefault(key, str(reason).rstrip("."))
        if name is not None:
            self._names[key][name] = None

    def add_same_cluster(self, source: str, target: str) -> None:
        """Note that there is only one cluster, for example after a DNS name was switched in a failover."""
        self.add("the source", source, f"it is the same cluster as {target}. Check the addresses of both")

    def lines(self) -> tuple[str, ...]:
        """Return a line such as `configs of orders on prod: REASON` for each group of failures."""
        return tuple(self._line(key, reason) for key, reason in self._reasons.items())

    def _line(self, key: tuple[str, str, str], reason: str) -> str:
        what, cluster, _ = key
        names = f" of {first_few(list(self._names[key]), _MAX_NAMES)}" if key in self._names else ""
        return f"{what}{names} on {cluster}: {reason}"


def _without_name(reason: str, name: str) -> str:
    """Remove the words that name a resource or one of its partitions, but not those that only contain the name."""
    whole = re.compile(rf"(?<!\w){re.escape(name)}(?!\w)")
    return " ".join(word for word in reason.split() if not whole.search(word))
