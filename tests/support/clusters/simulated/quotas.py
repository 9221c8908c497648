"""Client quotas."""

from typing import Any

from ktui.adapters.client.connections.codec import ApiKey
from tests.support.clusters.simulated.calls import Call, Values, serves
from tests.support.clusters.simulated.state import State

Entity = tuple[tuple[str, str | None], ...]
"""The type and name of each part of an entity. A name of None is the default."""


class Quotas(State):
    def __init__(self) -> None:
        super().__init__()
        self.quotas: dict[Entity, dict[str, float]] = {}

    @serves(ApiKey.DESCRIBE_CLIENT_QUOTAS)
    def _describe_quotas(self, call: Call) -> Values:
        entries = [
            {
                "entity": _parts(entity),
                "values": [{"key": key, "value": value} for key, value in quotas.items()],
            }
            for entity, quotas in self.quotas.items()
        ]
        return {"entries": entries}

    @serves(ApiKey.ALTER_CLIENT_QUOTAS, "entries", is_change=True)
    def _alter_quotas(self, call: Call) -> Values:
        return {"entries": [self._alter_quota(call, entry) for entry in call.request.entries]}

    def _alter_quota(self, call: Call, entry: Any) -> Values:
        entity = tuple((part.entity_type, part.entity_name) for part in entry.entity)
        if call.applies:
            quotas = dict(self.quotas.pop(entity, {}))
            for op in entry.ops:
                quotas.pop(op.key, None)
                if not op.remove:
                    quotas[op.key] = op.value
            if quotas:
                self.quotas[entity] = quotas
        return {"entity": _parts(entity)}


def _parts(entity: Entity) -> list[Values]:
    return [{"entity_type": kind, "entity_name": name} for kind, name in entity]
