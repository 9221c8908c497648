"""Applies the rules to the facts. This module does no I/O."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.upgrades.facts import Evidence, UpgradeFacts
from ktui.adapters.upgrades.findings import Finding, FindingSeverity, FormatCommand, Rule, UpgradeReport
from ktui.adapters.upgrades.levels import BRIDGE, NEWEST, Release
from ktui.adapters.upgrades.route import Step, remaining_steps
from ktui.adapters.upgrades.rules import RULES

_GAPS: Final[Mapping[Evidence, tuple[str, str]]] = {
    Evidence.NODES: ("a node did not respond", "Make the node reachable, and check again."),
    Evidence.QUORUM: (
        "cannot describe the quorum",
        "This needs an active controller, and Describe on Cluster. While all brokers are in ZooKeeper mode, ktui "
        "must reach the controller directly (--bootstrap-controller).",
    ),
    Evidence.BROKER_CONFIGS: ("cannot read the broker configs", "This needs DescribeConfigs on Cluster."),
    Evidence.TOPICS: (
        "the topic list may be incomplete",
        "This needs Describe on Cluster and on every topic.",
    ),
    Evidence.TOPIC_CONFIGS: ("cannot read all topic configs", "This needs DescribeConfigs on every topic."),
    Evidence.LOG_DIRS: ("cannot list the log directories", "This needs Describe on Cluster."),
    Evidence.TIMESTAMPS: ("cannot read all timestamps", "This needs a leader for every partition."),
    Evidence.ZOOKEEPER: (
        "cannot read ZooKeeper",
        "Pass a reachable address with -z HOST:PORT, and any credentials with --zk-config.",
    ),
    Evidence.REQUEST_METRICS: ("cannot read the request metrics", "Check the metrics URLs in the profile."),
}
"""The description and the fix of each kind of missing evidence."""


def applicable_rules(facts: UpgradeFacts, target: Release) -> list[tuple[Rule, Step | None]]:
    """Return the rules for the remaining route, each with the first step that it precedes, if any."""
    known = min(target, NEWEST)
    steps = remaining_steps(facts, known)
    oldest = facts.oldest_release
    return [
        (rule, next((step for step in steps if step in rule.steps), None))
        for rule in RULES
        if (not rule.steps or not set(steps).isdisjoint(rule.steps))
        and (rule.since is None or oldest < rule.since <= known)
    ]


def build_report(facts: UpgradeFacts, target: Release, format_command: FormatCommand) -> UpgradeReport:
    """Judge the facts. A target that ktui does not know is checked as far as the newest known release.

    Raises ConfigError if a ZooKeeper cluster's target is older than the release to migrate on.
    """
    if facts.zookeeper_brokers and target < BRIDGE:
        raise ConfigError(f"A cluster that uses ZooKeeper can only be checked for Kafka {BRIDGE} or later.")
    known = min(target, NEWEST)
    rules = applicable_rules(facts, target)
    findings = [
        Finding(
            id=rule.id,
            severity=rule.severity,
            step=step,
            about=match.about,
            detail=match.detail,
            effect=rule.effect,
            fix=format_command(match.command) if match.command else _general_fix(rule, format_command),
            source=rule.source,
        )
        for rule, step in rules
        for match in rule.detect(facts, known)
    ]
    findings += [
        *_gap_findings(facts, [rule for rule, _ in rules]),
        *_unknown_release_findings(facts, target),
    ]
    severities = list(FindingSeverity)
    steps = [None, *Step]
    findings.sort(key=lambda finding: (severities.index(finding.severity), steps.index(finding.step)))
    return UpgradeReport(target, remaining_steps(facts, known), tuple(findings), facts)


def _general_fix(rule: Rule, format_command: FormatCommand) -> str:
    return rule.fix.format(command=format_command(rule.command)) if rule.command else rule.fix


def _gap_findings(facts: UpgradeFacts, rules: Sequence[Rule]) -> Iterator[Finding]:
    """Yield a finding for each kind of missing evidence that the route or one of the rules depends on."""
    for evidence, reason in facts.gaps.items():
        skipped = [rule.id for rule in rules if evidence in rule.needs]
        if skipped or evidence is Evidence.NODES:
            description, fix = _GAPS[evidence]
            effect = (
                f"Not checked: {', '.join(skipped)}."
                if skipped
                else "Its mode, release and configs are unknown."
            )
            yield _unknown(evidence.value, f"{description}: {reason}", effect, fix, {"checks": skipped})


def _unknown_release_findings(facts: UpgradeFacts, target: Release) -> Iterator[Finding]:
    """Yield a finding if the target or a node is newer than the rules."""
    newer = next((node for node in facts.nodes if node.release_text.startswith("newer")), None)
    if target > NEWEST or newer is not None:
        subject = f"Kafka {target}" if newer is None or target > NEWEST else f"the release of {newer.name}"
        yield _unknown(
            "unknown-release",
            f"{subject} is newer than this version of ktui knows",
            f"Only the route and the rules up to Kafka {NEWEST} were checked.",
            "Update ktui, or read Kafka's upgrade notes for the later releases.",
            {},
        )


def _unknown(finding_id: str, detail: str, effect: str, fix: str, about: Mapping[str, object]) -> Finding:
    return Finding(
        id=finding_id,
        severity=FindingSeverity.UNKNOWN,
        step=None,
        about=about,
        detail=detail,
        effect=effect,
        fix=fix,
    )
