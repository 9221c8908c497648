"""Runs `ktui broker may-stop` and reads its verdict."""

import json
from collections.abc import Mapping
from typing import Any, Final

from tests.integration.real import Real

ACCEPT_ALL: Final = ("--accept-outage", "*")


def stop_verdicts(real: Real, *words: str) -> Mapping[int, Any]:
    """Run the command, and return its verdict for each node."""
    ran = real.ktui("broker", "may-stop", "--json", *words)
    assert ran.stdout, ran.stderr
    return {node["id"]: node for node in json.loads(ran.stdout)["nodes"]}


def affected_partitions(node: Mapping[str, Any], *kinds: str) -> frozenset[str]:
    """Return the partitions on which the stop would have this effect, whether or not waiting would help."""
    reasons = [reason for reason in (*node["blocks"], *node["warnings"]) if reason["kind"] in kinds]
    return frozenset(name for reason in reasons for name in reason["partitions"] if not name.startswith("__"))
