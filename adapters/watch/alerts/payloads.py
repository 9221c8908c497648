"""Builds the JSON payloads of alerts, for Alertmanager's API and for webhooks in Alertmanager's format."""

import hashlib
import json
from collections.abc import Iterable
from typing import Any, Final

from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.watch.alerts.model import TEST, Alert

type Json = dict[str, Any]

VALID_S: Final = 3_600.0
"""How long Alertmanager keeps an alert without an update. It is long enough to survive a watcher restart."""
TEST_VALID_S: Final = 300.0
_UNRESOLVED_END: Final = "0001-01-01T00:00:00Z"
"""The end time that Alertmanager uses for an alert that is still firing."""


def alertmanager_payload(alerts: Iterable[Alert], now: float) -> list[Json]:
    """Return the request body for `/api/v2/alerts`. If an alert resolved and fired again, only the latest is
    included.
    """
    return [
        {
            "labels": alert.labels,
            "annotations": alert.annotations,
            "startsAt": _format_timestamp(alert.starts_at),
            "endsAt": _format_timestamp(
                alert.ends_at or now + (TEST_VALID_S if alert.kind == TEST else VALID_S)
            ),
        }
        for alert in {fingerprint(alert): alert for alert in alerts}.values()
    ]


def alert_document(alert: Alert) -> Json:
    """Return an alert as an element of the `alerts` list in a webhook payload."""
    return {
        "status": "firing" if alert.ends_at is None else "resolved",
        "labels": alert.labels,
        "annotations": alert.annotations,
        "startsAt": _format_timestamp(alert.starts_at),
        "endsAt": _UNRESOLVED_END if alert.ends_at is None else _format_timestamp(alert.ends_at),
        "generatorURL": "",
        "fingerprint": fingerprint(alert),
    }


def webhook_document(alert: Alert) -> Json:
    """Return a version 4 Alertmanager webhook payload with this alert as a group of its own."""
    document = alert_document(alert)
    labels = ", ".join(f"{name}={json.dumps(value)}" for name, value in alert.labels.items())
    return {
        "version": "4",
        "groupKey": f"{{}}:{{{labels}}}",
        "truncatedAlerts": 0,
        "status": document["status"],
        "receiver": "ktui",
        "groupLabels": alert.labels,
        "commonLabels": alert.labels,
        "commonAnnotations": alert.annotations,
        "externalURL": "",
        "alerts": [document],
    }


def fingerprint(alert: Alert) -> str:
    """Return a short hash of the alert's labels, which identifies it at receivers."""
    return hashlib.sha256(json.dumps(alert.labels).encode()).hexdigest()[:16]


def _format_timestamp(timestamp: float) -> str:
    """Format seconds since the epoch as an ISO 8601 timestamp in UTC."""
    return iso_utc(int(timestamp * 1000))
