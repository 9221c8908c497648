"""An in-memory schema registry with one subject. Its changes call the cluster's `on_change`."""

from collections.abc import Sequence

from ktui.adapters.schemas.subjects import (
    SchemaReference,
    SchemaVerdict,
    SchemaVersion,
    SubjectConfig,
    SubjectRegistry,
    SubjectVersion,
    VersionExtras,
)
from tests.support.clusters.simulated.cluster import SimulatedCluster


class FakeRegistry(SubjectRegistry):
    def __init__(self) -> None:
        super().__init__("http://registry:8081", 1)
        del self._client  # A method that is not faked must fail instead of connecting to that host.
        self.reset_for(SimulatedCluster())

    def subject_config(self, name: str) -> SubjectConfig:
        return SubjectConfig(None, {})

    def reset_for(self, cluster: SimulatedCluster) -> None:
        self._cluster = cluster
        self.sent: list[object] = []
        self._texts = ['"string"']
        self._is_deleted = False
        self._rules: dict[str | None, str | None] = {None: "BACKWARD"}

    @property
    def actual_state(self) -> object:
        """Return all mutable state."""
        return self._texts, self._is_deleted, self._rules

    def version_numbers(self, name: str, *, with_deleted: bool = False) -> tuple[int, ...]:
        del name
        if self._is_deleted and not with_deleted:
            return ()
        return tuple(range(1, len(self._texts) + 1))

    def version(self, name: str, number: int | None = None) -> SchemaVersion:
        found = number or len(self._texts)
        return SchemaVersion(name, found, found, "AVRO", self._texts[found - 1])

    def referenced_by(self, version: SubjectVersion) -> tuple[SubjectVersion, ...]:
        del version
        return ()

    def effective_compatibility(self, name: str, general_rule: str | None = None) -> str:
        return self.subject_compatibility(name) or general_rule or self.global_compatibility()

    def subject_compatibility(self, name: str) -> str | None:
        return self._rules.get(name)

    def global_compatibility(self) -> str:
        return self._rules[None] or "NONE"

    def test_compatibility(
        self,
        name: str,
        text: str,
        kind: str,
        uses: Sequence[SchemaReference] = (),
        number: int | None = None,
        *,
        beside: VersionExtras | None = None,
    ) -> SchemaVerdict:
        del name, text, kind, uses, number, beside
        return SchemaVerdict(is_compatible=True)

    def find(
        self,
        name: str,
        text: str,
        kind: str,
        uses: Sequence[SchemaReference] = (),
        *,
        beside: VersionExtras | None = None,
    ) -> int | None:
        del name, kind, uses, beside
        return self._texts.index(text) + 1 if text in self._texts else None

    def register(self, name: str, text: str, kind: str, uses: Sequence[SchemaReference] = ()) -> None:
        self._record_change(name, text, kind, uses)
        self._texts.append(text)

    def other_config_keys(self, name: str) -> tuple[str, ...]:
        del name
        return ()

    def set_compatibility(self, name: str | None, rule: str | None) -> None:
        self._record_change(name, rule)
        self._rules[name] = rule

    def delete(self, name: str, number: int | None = None, *, for_good: bool = False) -> tuple[int, ...]:
        self._record_change(name, number, for_good)
        self._is_deleted = True
        if for_good:
            self._texts.clear()
        return ()

    def _record_change(self, *call_args: object) -> None:
        self.sent.append(call_args)
        if self._cluster.on_change is not None:
            self._cluster.on_change()
