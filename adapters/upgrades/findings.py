"""The types of upgrade rules, their findings and the report."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, field
from enum import StrEnum

from ktui.adapters.upgrades.facts import Evidence, UpgradeFacts
from ktui.adapters.upgrades.levels import Release
from ktui.adapters.upgrades.route import Step
from ktui.frozen import frozen


class FindingSeverity(StrEnum):
    """The severity of a finding, in the order in which findings are listed."""

    BLOCKER = "blocker"
    UNKNOWN = "unknown"
    """A check that could not run."""
    WARNING = "warning"
    MANUAL = "manual"
    """Something that this connection cannot see by design. It does not affect readiness."""


@frozen
class Match:
    """One resource that breaks a rule."""

    detail: str
    about: Mapping[str, object] = field(default_factory=dict)
    command: tuple[str, ...] = ()
    """The arguments of the ktui command that fixes it. Without them, the rule's own fix applies."""


type Detector = Callable[[UpgradeFacts, Release], Iterable[Match]]
"""A function that finds the matches of a rule, given the target release."""
type FormatCommand = Callable[[Sequence[str]], str]
"""A function that turns ktui arguments into a shell command for the same cluster."""


@frozen
class Rule:
    """A condition to check before certain steps."""

    id: str
    severity: FindingSeverity
    steps: tuple[Step, ...]
    """The rule applies while any of these steps remains. Without steps, it always applies."""
    detect: Detector
    _: KW_ONLY
    effect: str
    """What happens if the rule is ignored."""
    fix: str
    source: str
    """The class in Kafka's source, the page of its documentation or the issue that the rule is based on."""
    since: Release | None = None
    """If set, the rule applies only when a node is upgraded to this release or past it."""
    needs: tuple[Evidence, ...] = ()
    command: tuple[str, ...] = ()
    """The arguments of the ktui command that replaces `{command}` in the fix."""


@frozen(kw_only=True)
class Finding:
    """A rule that a resource breaks, or a check that could not run."""

    id: str
    severity: FindingSeverity
    step: Step | None
    """The step before which to resolve the finding, or None if it concerns the whole route."""
    about: Mapping[str, object]
    detail: str
    effect: str
    fix: str
    source: str | None = None

    @property
    def summary(self) -> str:
        return f"{self.detail.rstrip('.')}. {self.effect}"


@frozen
class UpgradeReport:
    """The route to a target release, and the findings in order of severity."""

    target: Release
    steps: tuple[Step, ...]
    findings: tuple[Finding, ...]
    facts: UpgradeFacts

    def with_severity(self, severity: FindingSeverity) -> tuple[Finding, ...]:
        return tuple(finding for finding in self.findings if finding.severity is severity)

    @property
    def is_ready(self) -> bool | None:
        """Return False if there is a blocker, None if a check could not run, and otherwise True."""
        if self.with_severity(FindingSeverity.BLOCKER):
            return False
        return None if self.with_severity(FindingSeverity.UNKNOWN) else True
