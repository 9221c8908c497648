"""Alerts as JSON: the list that Alertmanager takes, and the document that it would send to a webhook."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable
from typing import Any, Final

from ktui.adapters.alerts.model import TEST, Alert
from ktui.adapters.typed.moments import iso_utc

Json = dict[str, Any]

VALID_S: Final = 3_600.0
"""Alertmanager ends an alert after this long without news, so a restart of the watcher does not end one."""
TEST_VALID_S: Final = 300.0
_NOT_YET: Final = "0001-01-01T00:00:00Z"
"""The end of an alert that lasts, as Alertmanager writes it."""


def alertmanager_list(alerts: Iterable[Alert], now: float) -> list[Json]:
    """For `/api/v2/alerts`. Of one that ended and began again only the last is told."""
    return [
        {
            "labels": alert.labels,
            "annotations": alert.annotations,
            "startsAt": _moment(alert.starts_at),
            "endsAt": _moment(alert.ends_at or now + (TEST_VALID_S if alert.kind == TEST else VALID_S)),
        }
        for alert in {fingerprint(alert): alert for alert in alerts}.values()
    ]


def alert_document(alert: Alert) -> Json:
    """As it stands among the `alerts` of a webhook's document."""
    return {
        "status": "firing" if alert.ends_at is None else "resolved",
        "labels": alert.labels,
        "annotations": alert.annotations,
        "startsAt": _moment(alert.starts_at),
        "endsAt": _NOT_YET if alert.ends_at is None else _moment(alert.ends_at),
        "generatorURL": "",
        "fingerprint": fingerprint(alert),
    }


def webhook_document(alert: Alert) -> Json:
    """Version 4; each alert is a group of its own."""
    told = alert_document(alert)
    labels = ", ".join(f"{name}={json.dumps(value)}" for name, value in alert.labels.items())
    return {
        "version": "4",
        "groupKey": f"{{}}:{{{labels}}}",
        "truncatedAlerts": 0,
        "status": told["status"],
        "receiver": "ktui",
        "groupLabels": alert.labels,
        "commonLabels": alert.labels,
        "commonAnnotations": alert.annotations,
        "externalURL": "",
        "alerts": [told],
    }


def fingerprint(alert: Alert) -> str:
    """The same for the same labels."""
    return hashlib.sha256(json.dumps(alert.labels).encode()).hexdigest()[:16]


def _moment(at: float) -> str:
    return iso_utc(int(at * 1000))
