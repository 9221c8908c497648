"""The implementation of `ktui group why`, which observes a group until the diagnosis is settled and reports why
it lags.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.groups.why.facts import GroupFacts
from ktui.adapters.groups.why.finding import Finding, OpenTransactionEvidence
from ktui.adapters.groups.why.inconclusive import MAX_INSPECTION_S
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.adapters.live.oneshot import Need, open_cluster
from ktui.adapters.mirror.inspection import StandbyAwareInspection
from ktui.adapters.records.encoding.encoder import bytes_to_json
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.fitting.prose import wrap
from ktui.tui.cli.fitting.width import output_width
from ktui.tui.cli.guarded_clusters import for_health_check
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.text.formats import age
from ktui.tui.text.internal_topics import no_groups_reason
from ktui.tui.text.sanitise import safe
from ktui.tui.views.groups.why.explanations import (
    TITLES,
    caveats_of,
    explain_finding,
    format_finding_position,
    lag_start_time,
    no_cause_message,
    without_masked_keys,
)

type Json = dict[str, Any]


async def diagnose_group(target: ConnectionConfig, name: str, *, most_s: float | None, as_json: bool) -> int:
    """Observe a group and print the causes of its lag, or that none was found.

    Returns REFUSED if a missing permission prevents the diagnosis.
    """
    longest_s = MAX_INSPECTION_S if most_s is None else most_s
    async with open_cluster(target) as cluster:
        snapshot = await cluster.snapshot(needs=Need.TOPICS | Need.INTERNAL_TOPICS)
        if (reason := no_groups_reason(snapshot)) is not None:
            print_error(f"Group {safe(name)} cannot start. {reason}")
            return ExitCode.REFUSED
        inspection = StandbyAwareInspection(cluster.pool, cluster.newest, name, timeout_s=target.timeout_s)
        facts = await inspection.until_settled(
            longest_s, waits=lambda: print_error(f"note: watching the group for up to {age(longest_s)}")
        )
    target = with_masks(for_health_check(target), snapshot.cluster_id)
    findings = without_masked_keys(diagnose_lag(facts), Masks(target.mask_rules))
    if as_json:
        print_json(diagnosis_document(facts, findings))
    else:
        width = output_width()
        print_text(diagnosis_lines(facts, findings, width))
    code = report_gaps(["A broker had not responded yet, so there may be other causes."] * facts.is_awaited)
    return code or (ExitCode.REFUSED if facts.is_partial and not findings else ExitCode.DONE)


def diagnosis_document(facts: GroupFacts, found: Sequence[Finding]) -> Json:
    """Return the JSON representation of a lag diagnosis. Scripts rely on its fields. Unknown or inapplicable
    values are null.
    """
    doubts = caveats_of(facts, has_findings=bool(found))
    return {
        "group": facts.name,
        "since": _format_time(lag_start_time(facts, found)),
        "standby_of": facts.standby_of,
        "causes": [
            {
                "cause": str(finding.cause),
                "topic": finding.topic,
                "partition": finding.partition,
                "offset": finding.offset,
                "key": bytes_to_json(finding.key),
                "producer_id": finding.producer_id,
                "transaction_status": _transaction_status(finding),
                "since": _format_time(finding.since),
                "evidence": explain_finding(finding, facts.now),
            }
            for finding in found
        ],
        "unknown": [*(f"{subject}: {reason.text}" for subject, reason in facts.unknown.items()), *doubts],
    }


def _transaction_status(finding: Finding) -> str | None:
    """Return the status of the open transaction that blocks the group, or None if the finding has another cause."""
    held_up = finding.evidence
    return str(held_up.transaction.verdict.status) if isinstance(held_up, OpenTransactionEvidence) else None


def diagnosis_lines(facts: GroupFacts, found: Sequence[Finding], width: int | None = None) -> Iterator[str]:
    """Yield a title and the evidence for each cause of lag, wrapping the evidence to `width` if it is given."""
    began = lag_start_time(facts, found)
    since = "" if began is None else f"  since {_format_time(began)}"
    yield f"{safe(facts.name)}{since}"
    for finding in found:
        location = format_finding_position(finding)
        yield f"  {TITLES[finding.cause]}{f': {location}' if location else ''}"
        yield from _wrap_and_indent(explain_finding(finding, facts.now), 4, width)
    if not found:
        yield from _wrap_and_indent(no_cause_message(facts), 2, width)
    else:
        for caveat in caveats_of(facts, has_findings=True):
            yield from _wrap_and_indent(caveat, 2, width)
    for subject, reason in facts.unknown.items():
        yield f"  unknown: {safe(subject)}: {safe(reason.text)}"


def _wrap_and_indent(text: str, indent: int, width: int | None) -> Iterator[str]:
    return wrap(" " * indent + text.rstrip(), width, indent)


def _format_time(at: float | None) -> str | None:
    return None if at is None else iso_utc(round(at * 1000))
