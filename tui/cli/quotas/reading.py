"""The implementation of `ktui quota list`."""

from collections.abc import Sequence
from typing import Any, Final

from ktui.adapters.acls.model import Quota
from ktui.adapters.acls.queries import fetch_quotas
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.reports.printer import column_lines, print_report
from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only
from ktui.tui.views.quotas.rows import entity_text, limits_text

_ENTITY_TYPES: Final = ("user", "client-id", "ip")
_COLUMNS: Final[Sequence[Column[Quota]]] = (
    Column("ENTITY", "entity", entity_text, in_csv=False),
    Column("LIMITS", "limits", limits_text, in_csv=False),
    *csv_only(*_ENTITY_TYPES, "quota", "value"),
)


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
        columns=_COLUMNS,
        csv_rows=_csv_rows,
        text=lambda: column_lines(_COLUMNS, quotas, is_coloured=False),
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
