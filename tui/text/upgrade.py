"""The wording of an upgrade report that the command line and the console share."""

from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.common.formats import counted
from ktui.adapters.upgrades.facts import UpgradeFacts
from ktui.adapters.upgrades.findings import Finding, FindingSeverity, UpgradeReport
from ktui.adapters.upgrades.levels import NEWEST, is_reversible, level_text
from ktui.adapters.upgrades.route import final_updates, has_migration_started, instruction


def describe_cluster_state(facts: UpgradeFacts) -> str:
    """Return a phrase such as `Kafka 3.9, KRaft, metadata.version 3.9-IV0`."""
    releases = " and ".join(sorted({broker.release_text for broker in facts.brokers}))
    is_migrating = facts.is_migration_running or any(node.versions.is_migrating for node in facts.nodes)
    if facts.zookeeper_brokers:
        mode = "migrating to KRaft" if has_migration_started(facts) else "ZooKeeper"
    else:
        mode = "migrating to KRaft" if is_migrating else "KRaft"
    level = facts.finalized.get(METADATA_VERSION)
    suffix = "" if level is None else f", {METADATA_VERSION} {level_text(METADATA_VERSION, level)}"
    return f"Kafka {releases}, {mode}{suffix}"


def step_instructions(report: UpgradeReport) -> list[str]:
    """Return the remaining steps as instructions, starting with the current one."""
    return [instruction(step, min(report.target, NEWEST)) for step in report.steps]


def feature_changes(report: UpgradeReport) -> list[str]:
    """Return the levels that the last step raises, such as `metadata.version 3.9-IV0 → 4.0-IV3`."""
    updates = final_updates(report.facts, min(report.target, NEWEST))
    return [f"{name} {level_text(name, old)} → {level_text(name, new)}" for name, old, new in updates]


def describe_reversibility(report: UpgradeReport) -> str:
    """Return whether the feature levels can be lowered again after the last step."""
    updates = final_updates(report.facts, min(report.target, NEWEST))
    return "can be undone" if is_reversible(updates) else "cannot be undone"


def step_number(report: UpgradeReport, finding: Finding) -> int | None:
    """Return the number of the step that a finding precedes, or None if it concerns the whole route."""
    return None if finding.step is None else report.steps.index(finding.step) + 1


def describe_readiness(report: UpgradeReport) -> str:
    """Return the conclusion of the check in one or two sentences."""
    blockers = report.with_severity(FindingSeverity.BLOCKER)
    unknown = report.with_severity(FindingSeverity.UNKNOWN)
    if blockers:
        first = min(step_number(report, blocker) or 1 for blocker in blockers)
        is_clear = first > 1 and not unknown
        advice = f" No blocker applies before step {first}." if is_clear else ""
        return f"Not ready: {counted(len(blockers), 'blocker')}.{advice}"
    if unknown:
        return "Readiness is unknown, because some checks could not run."
    manual = {
        finding.id
        for finding in report.with_severity(FindingSeverity.MANUAL)
        if step_number(report, finding) in (None, 1)
    }
    condition = f", subject to {counted(len(manual), 'manual check')}" if manual else ""
    if not report.steps:
        return f"Nothing to do{condition}: the cluster has already finalized Kafka {report.target}."
    return f"Ready for step 1{condition}."
