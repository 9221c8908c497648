"""The text and JSON output of `ktui upgrade check` and `ktui upgrade features`."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.common.suggestions import naming_cluster
from ktui.adapters.upgrades.facts import Evidence, Node, UpgradeFacts
from ktui.adapters.upgrades.findings import Finding, UpgradeReport
from ktui.adapters.upgrades.levels import level_text
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.sanitise import safe
from ktui.tui.text.upgrade import (
    describe_cluster_state,
    describe_readiness,
    describe_reversibility,
    feature_changes,
    step_instructions,
    step_number,
)

MAX_LISTED: Final = 10
"""The number of resources that the text lists for one rule. The JSON lists all of them."""


def report_lines(report: UpgradeReport) -> Iterator[str]:
    """Yield the cluster's state, the route, the findings grouped by rule, and the conclusion."""
    yield f"Cluster: {describe_cluster_state(report.facts)}"
    yield f"Target:  Kafka {report.target}"
    if report.steps:
        yield ""
    for number, step in enumerate(step_instructions(report), 1):
        yield f"{'>' if number == 1 else ' '} {number}. {step}"
    if changes := feature_changes(report):
        yield f"     This {describe_reversibility(report)}. It raises:"
        yield from (f"       {change}" for change in changes)
    for _, findings in groupby(report.findings, lambda finding: finding.id):
        yield ""
        yield from map(safe, _rule_lines(report, list(findings)))
    yield ""
    yield describe_readiness(report)


def _rule_lines(report: UpgradeReport, findings: Sequence[Finding]) -> Iterator[str]:
    """Yield the lines for one rule. A fix that all its findings share is shown once."""
    first = findings[0]
    listed = findings[:MAX_LISTED]
    number = step_number(report, first)
    has_one_fix = all(finding.fix == first.fix for finding in findings)
    yield f"{first.severity.upper()}  {first.id}{'' if number is None else f'  (before step {number})'}"
    for finding in listed:
        yield f"  - {finding.detail}"
        if not has_one_fix:
            yield f"    Fix: {finding.fix}"
    if len(findings) > len(listed):
        yield f"  - and {len(findings) - len(listed):,} more, which --json lists"
    yield f"  {first.effect}"
    if has_one_fix:
        yield f"  Fix: {first.fix}"


def report_document(report: UpgradeReport) -> dict[str, object]:
    """Return the report as JSON."""
    with naming_cluster(()):  # Scripts append their own options.
        steps = step_instructions(report)
    return {
        "to": str(report.target),
        "ready": report.is_ready,
        "step": next(iter(report.steps), None),
        "steps": steps,
        "findings": [
            {
                "id": finding.id,
                "severity": finding.severity,
                "step": finding.step,
                "about": dict(finding.about),
                "summary": finding.summary,
                "fix": finding.fix,
                "source": finding.source,
            }
            for finding in report.findings
        ],
    }


def feature_lines(facts: UpgradeFacts) -> Iterator[str]:
    """Yield a table with a row for each feature of each node. A ZooKeeper-mode broker has no features."""
    rows = []
    for node in facts.nodes:
        cells = [
            (
                safe(name),
                _range_text(name, lowest, highest),
                "unknown" if level is None else level_text(name, level),
            )
            for name, lowest, highest, level in _features(node)
        ]
        rows += [
            (node.name, node.release_text, *row) for row in cells or [("none (ZooKeeper mode)", "-", "-")]
        ]
    return table_lines(("NODE", "RELEASE", "FEATURE", "SUPPORTED", "FINALIZED"), rows)


def features_document(facts: UpgradeFacts) -> dict[str, object]:
    """Return the feature levels as JSON."""
    is_missing = (
        facts.fenced_brokers or facts.unreachable_voters or {Evidence.NODES, Evidence.QUORUM} & {*facts.gaps}
    )
    return {
        "complete": not is_missing,
        "finalized": dict(facts.finalized),
        "nodes": [
            {
                "id": node.id,
                "address": node.address,
                "roles": ["broker"] * node.is_broker + ["controller"] * node.is_controller,
                "mode": node.mode,
                "release": node.release_text,
                "features": [
                    {"name": name, "min": lowest, "max": highest, "finalized": level}
                    for name, lowest, highest, level in _features(node)
                ],
            }
            for node in facts.nodes
        ],
    }


def _features(node: Node) -> Iterator[tuple[str, int, int, int | None]]:
    """Yield each feature's name, supported range and finalized level, which is None if the node does not know it."""
    versions = node.versions
    for name in sorted(versions.supported_features, key=lambda name: (name != METADATA_VERSION, name)):
        level = None if versions.finalized_epoch is None else versions.finalized_features.get(name, 0)
        yield name, versions.supported_features[name].lowest, versions.supported_features[name].highest, level


def _range_text(feature: str, lowest: int, highest: int) -> str:
    return f"{level_text(feature, lowest)} to {level_text(feature, highest)}"
