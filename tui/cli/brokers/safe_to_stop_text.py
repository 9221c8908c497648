"""Formats the result of `ktui broker safe-to-stop` as text or JSON."""

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import Any, Final

from ktui.adapters.brokers.safe_to_stop.judge import combine_verdicts
from ktui.adapters.brokers.safe_to_stop.model import NodeRole, StopAssessment, StopVerdict, UnsafeReason
from ktui.adapters.common.formats import and_more
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stop_outages import outage_label, topics_to_accept
from ktui.tui.text.stop_reasons import describe_stop_reason, format_nodes, unverified_list

MAX_PARTITIONS_SHOWN: Final = 20
_NOUNS: Final = {
    NodeRole.BROKER: "broker",
    NodeRole.CONTROLLER: "controller",
    NodeRole.BOTH: "broker and controller",
}


def verdict_lines(assessment: StopAssessment) -> Iterator[str]:
    """Yield a verdict for each node, or one for all nodes together, followed by its blockers and warnings."""
    if assessment.are_together and len(assessment.verdicts) > 1:
        subject = format_nodes([verdict.id for verdict in assessment.verdicts], _common_noun(assessment))
        combined = combine_verdicts(assessment)
        yield f"{subject} together: {_answer_with_outage(combined)}"
        yield from _reason_lines(combined)
        return
    for verdict in assessment.verdicts:
        yield f"{_node_name(verdict)}: {_format_answer(verdict)}"
        yield from _reason_lines(verdict)


def _common_noun(assessment: StopAssessment) -> str:
    """Return "broker" or "controller" if all nodes have only that role, or else "node"."""
    roles = {verdict.role for verdict in assessment.verdicts}
    return _NOUNS[roles.pop()] if roles in ({NodeRole.BROKER}, {NodeRole.CONTROLLER}) else "node"


def _reason_lines(verdict: StopVerdict) -> Iterator[str]:
    """Yield the lines for a verdict's blockers, warnings and unverified preconditions."""
    for reason in verdict.blocks:
        yield from _format_reason(reason)
    if options := " ".join(f"--accept-outage {shlex.quote(topic)}" for topic in topics_to_accept(verdict)):
        yield f"  to accept this outage, add {options}"
    for reason in verdict.warnings:
        yield from _format_reason(reason, "accepted: ")
    if unverified := unverified_list(verdict):
        yield f"  {unverified}"


def waiting_reason(assessment: StopAssessment) -> str:
    """Describe the first blocker, without its countdown, so that the text changes only when the blocker does."""
    verdict = next(verdict for verdict in assessment.verdicts if not verdict.may_stop)
    return f"{_node_name(verdict)}: {describe_stop_reason(replace(verdict.blocks[0], ready_in_s=None))}"


def verdicts_document(assessment: StopAssessment) -> dict[str, Any]:
    """Return the JSON representation of the verdicts. Scripts rely on its fields."""
    return {
        "may_stop": assessment.may_stop,
        "answer": str(assessment.answer),
        "nodes": [
            {
                "id": verdict.id,
                "role": str(verdict.role),
                "may_stop": verdict.may_stop,
                "answer": str(verdict.answer),
                "preconditions": {str(name): str(status) for name, status in verdict.preconditions.items()},
                "unverified": [str(name) for name in verdict.unverified],
                "blocks": _reason_documents(verdict.blocks),
                "warnings": _reason_documents(verdict.warnings),
                "leaders": verdict.leaders,
                "is_away": verdict.is_away,
                "is_active_controller": verdict.is_active,
            }
            for verdict in assessment.verdicts
        ],
    }


def _reason_documents(reasons: Sequence[UnsafeReason]) -> list[dict[str, Any]]:
    """Return the JSON representation of each blocker or warning."""
    return [
        {
            "kind": str(reason.kind),
            "total": reason.total,
            "partitions": [f"{topic}-{index}" for topic, index in reason.partitions],
            "waits_for": list(reason.waits_for),
            "replaced_voters": [{"id": node, "directory_id": old} for node, old in reason.replaced_voters],
            "non_voters": list(reason.non_voters),
            "ready_in_s": None if reason.ready_in_s is None else round(reason.ready_in_s, 1),
            "not_known": None if reason.unseen is None else str(reason.unseen),
            "detail": reason.detail,
            "unavoidable": reason.is_unavoidable,
        }
        for reason in reasons
    ]


def _node_name(verdict: StopVerdict) -> str:
    """Return the node's role and ID, such as "broker 2"."""
    return f"{_NOUNS[verdict.role]} {verdict.id}"


def _format_answer(verdict: StopVerdict) -> str:
    """Return the verdict's answer as text, with a remark on an outage, a node that is down or the active controller."""
    if verdict.may_stop and verdict.is_away:
        return "yes, it is already down"
    answer = _answer_with_outage(verdict)
    is_only_voter = verdict.controllers_left is not None and verdict.controllers_left[1] == 1
    if verdict.may_stop and verdict.is_active and not is_only_voter:
        order = "last" if verdict.role is NodeRole.BROKER else "after the other controllers"
        return f"{answer}, but stop it {order} because it is the active controller"
    return answer


def _answer_with_outage(verdict: StopVerdict) -> str:
    if verdict.may_stop and verdict.warnings:
        return "yes, with an accepted outage"
    label = outage_label(verdict)
    return f"{verdict.answer}, {label}" if label else str(verdict.answer)


def _format_reason(reason: UnsafeReason, prefix: str = "") -> Iterator[str]:
    """Yield the description of a blocker or warning, followed by the affected partitions if there are several."""
    yield f"  {prefix}{describe_stop_reason(reason)}"
    if reason.total > 1:
        names = [safe(f"{topic}-{index}") for topic, index in islice(reason.partitions, MAX_PARTITIONS_SHOWN)]
        more = and_more(reason.total - len(names))
        yield f"    {', '.join(names)}{more}"
