"""Serves requests for quotas from memory."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ktui.adapters.acls.model import Quota
from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.changes.fake_admin import FakeAdmin

Entity = tuple[tuple[str, str | None], ...]
ALICE: Entity = (("user", "alice"),)


@dataclass
class InMemoryQuotas:
    """Serves the link of a `FakeAdmin`."""

    admin: FakeAdmin
    quotas: dict[Entity, dict[str, float]] = field(
        default_factory=lambda: {ALICE: {"producer_byte_rate": 5e6}}
    )
    errors: dict[ApiKey, tuple[int, str | None]] = field(default_factory=dict)
    """The error code and message with which a request fails without any effect."""

    def __post_init__(self) -> None:
        self.admin.link.set_handler(ApiKey.DESCRIBE_CLIENT_QUOTAS, self._describe)
        self.admin.link.set_handler(ApiKey.ALTER_CLIENT_QUOTAS, self._alter)

    @property
    def listed(self) -> tuple[Quota, ...]:
        return tuple(Quota(dict(entity), dict(limits)) for entity, limits in self.quotas.items())

    def _fault(self, api: ApiKey) -> dict[str, Any]:
        code, message = self.errors.get(api, (0, None))
        return {"error_code": code, "error_message": message}

    def _describe(self, request: Any) -> Mapping[str, Any]:
        del request
        entries = [
            {
                "entity": [{"entity_type": kind, "entity_name": name} for kind, name in entity],
                "values": [{"key": key, "value": value} for key, value in limits.items()],
            }
            for entity, limits in self.quotas.items()
        ]
        return {"entries": entries, **self._fault(ApiKey.DESCRIBE_CLIENT_QUOTAS)}

    def _alter(self, request: Any) -> Mapping[str, Any]:
        fault = self._fault(ApiKey.ALTER_CLIENT_QUOTAS)
        (entry,) = request.entries
        entity = tuple((part.entity_type, part.entity_name) for part in entry.entity)
        if not fault["error_code"] and not request.validate_only and self.admin.takes_effect:
            if self.admin.on_change is not None:
                self.admin.on_change()
            limits = dict(self.quotas.pop(entity, {}))
            for op in entry.ops:
                limits.pop(op.key, None)
                if not op.remove:
                    limits[op.key] = op.value
            if limits:
                self.quotas[entity] = limits
        parts = [{"entity_type": kind, "entity_name": name} for kind, name in entity]
        return {"entries": [{"entity": parts, **fault}]}
