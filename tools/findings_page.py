"""Generates the tables of upgrade and migration blockers in `docs/reference/findings.md`."""

from collections.abc import Iterable, Iterator
from typing import Final

from ktui.adapters.upgrades.findings import FindingSeverity
from ktui.adapters.upgrades.route import Step
from ktui.adapters.upgrades.rules import RULES
from tools.marked_blocks import with_table

_UPGRADE_STEPS: Final = (Step.UPGRADE_NODES, Step.FINALIZE_FEATURES)
_TITLES: Final = ("First blocked step", "Findings")


def with_blockers(page: str) -> str:
    """Return the page with each blocker listed under the first step that it blocks."""
    page = with_table(page, "upgrade blockers", _TITLES, _rows(_UPGRADE_STEPS))
    migration_steps = (step for step in Step if step not in _UPGRADE_STEPS)
    return with_table(page, "migration blockers", _TITLES, _rows(migration_steps))


def _rows(steps: Iterable[Step]) -> Iterator[tuple[str, str]]:
    """Yield a row for each of these steps that has a blocker which no earlier one has."""
    blockers = [rule for rule in RULES if rule.severity is FindingSeverity.BLOCKER]
    listed: set[str] = set()
    for step in steps:
        if names := {rule.id for rule in blockers if step in rule.steps} - listed:
            listed |= names
            yield f"`{step}`", ", ".join(f"`{name}`" for name in sorted(names))
