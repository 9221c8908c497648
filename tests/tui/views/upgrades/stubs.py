"""A stub upgrade check."""

from dataclasses import dataclass, field

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.upgrades.facts import UpgradeFacts
from ktui.adapters.upgrades.findings import UpgradeReport
from ktui.adapters.upgrades.levels import Release
from tests.adapters.upgrades.builders import facts, node, report


@dataclass
class Check:
    facts: UpgradeFacts = field(
        default_factory=lambda: facts(node(1, "3.9", {"min.insync.replicas": "2"}), node(101))
    )
    error: NoResponseError | None = None

    async def run(self, snapshot: object, target: Release, format_command: object) -> UpgradeReport:
        if self.error is not None:
            raise self.error
        return report(self.facts, str(target))
