"""Reads the request versions that a broker has served from its metrics, since no Kafka request reports them."""

import json
from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.rates.metrics_text import jolokia_samples, prometheus_samples
from ktui.adapters.upgrades.facts import ClientRequests

JOLOKIA_REQUEST: Final = json.dumps([
    {"type": "read", "mbean": f"kafka.network:type=RequestMetrics,name={name},*", "attribute": "Count"}
    for name in ("RequestsPerSec", "DeprecatedRequestsPerSec")
]).encode()  # fmt: skip


def parse_request_metrics(text: str) -> frozenset[ClientRequests]:
    """Return the served request versions in Prometheus text or a Jolokia response. Raises ValueError if malformed."""
    samples = _jolokia_samples(text) if text.lstrip().startswith("[") else _prometheus_samples(text)
    served = set()
    for labels, count in samples:
        tags = {name.lower().replace("_", ""): value for name, value in labels.items()}
        if count > 0 and "request" in tags and tags.get("version", "").isdecimal():
            client = f"{tags.get('clientsoftwarename', '')} {tags.get('clientsoftwareversion', '')}".strip()
            served.add(ClientRequests(tags["request"], int(tags["version"]), client or None))
    return frozenset(served)


def _prometheus_samples(text: str) -> Iterator[tuple[Mapping[str, str], float]]:
    lines = (line for line in text.splitlines() if "version=" in line and "requestmetrics" in line.lower())
    return ((labels, value) for _, labels, value in prometheus_samples(lines))


def _jolokia_samples(text: str) -> Iterator[tuple[Mapping[str, str], float]]:
    return ((labels, value) for _, labels, value in jolokia_samples(json.loads(text)))
