"""The implementation of `ktui quota list`."""

from __future__ import annotations

from typing import Any, Final

from ktui.adapters.acls.model import Quota
from ktui.adapters.acls.queries import fetch_quotas
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Report
from ktui.tui.cli.text_table import screen_table_lines
from ktui.tui.views.quotas.rows import QUOTA_COLUMNS, quota_rows

_ENTITY_TYPES: Final = ("user", "client-id", "ip")


async def list_quotas(target: ConnectionConfig, *, as_json: bool, as_csv: bool = False) -> int:
    """Fetch and print all client quotas."""
    async with open_cluster(target, scope=BROKERS) as cluster:
        await cluster.snapshot()
        quotas = await fetch_quotas(cluster.pool, timeout_s=target.timeout_s)
    report = Report(
        rows=quotas,
        gaps=(),
        document=quota_document,
        envelope=lambda: {"quotas": ROWS},
        csv_columns=(*_ENTITY_TYPES, "quota", "value"),
        csv_rows=_csv_rows,
        text=lambda: screen_table_lines(QUOTA_COLUMNS, quota_rows(quotas, lambda _: True)),
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


def quota_document(quota: Quota) -> dict[str, Any]:
    """Return the JSON representation of a quota. A null entity name stands for the default of that entity type."""
    return {"entity": dict(quota.entity), "limits": dict(quota.limits)}


def _csv_rows(quota: Quota) -> list[dict[str, Any]]:
    """Return one CSV row per quota value. A default entity is named `<default>`, as in Kafka's own tools."""
    names = {kind: "<default>" if name is None else name for kind, name in quota.entity.items()}
    entity = dict.fromkeys(_ENTITY_TYPES) | names
    return [{**entity, "quota": key, "value": value} for key, value in sorted(quota.limits.items())]
