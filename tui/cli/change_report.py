"""What every command that makes changes reports: the profiles of its cluster and, with `--json`, one document."""

import json
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, redirect_stdout
from typing import Any

from ktui.adapters.changes.observer import OBSERVER, failure_of, is_unapplied
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.common.errors import NothingToDoError
from ktui.tui.cli.ending import ON_END
from ktui.tui.cli.exits import print_note
from ktui.tui.cli.printing import print_change_result
lazy from ktui.adapters.changes.harms import harm_documents
lazy from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan


class ChangeReport:
    """The plans of a command, and how each has ended."""

    def __init__(self) -> None:
        self._plans: dict[int, ChangePlan] = {}
        """The plans by the identity of their change, which copies of a plan share."""
        self._outcomes: dict[int, dict[str, Any]] = {}
        self._notices: set[str] = set()
        self.redirection = ExitStack()
        self._is_json = False
        self.is_validated = False
        self.differences: Sequence[Mapping[str, object]] | None = None

    def use_json(self) -> None:
        """Reserve standard output for the document. The text goes to standard error."""
        self._is_json = True
        self.redirection.enter_context(redirect_stdout(sys.stderr))

    def planned(self, plan: ChangePlan) -> None:
        if self._is_json:
            self._plans[id(plan.change)] = plan
        for notice in plan.profile_notices:
            if notice not in self._notices:
                self._notices.add(notice)
                print_note(notice)

    def finished(self, plan: ChangePlan, result: ChangeOutcome | BaseException) -> None:
        if self._is_json:
            self._plans[id(plan.change)] = plan
            self._outcomes[id(plan.change)] = _outcome_document(plan, result)

    def end(self, error: Exception | None) -> None:
        """Print the document, if it was requested. Scripts rely on its fields."""
        self.redirection.close()
        if not self._is_json:
            return
        states = {_effect(self._plans[key], one["state"]) for key, one in self._outcomes.items()}
        states -= {"refused", "unchanged"}
        document = {
            "changed": None if states == {"unknown"} else bool(states),
            "validated": self.is_validated,
            "error": None if error is None or isinstance(error, NothingToDoError) else str(error),
            "differences": self.differences,
            "changes": [
                {"plan": _plan_document(plan), "outcome": self._outcomes.get(key)}
                for key, plan in self._plans.items()
            ],
        }
        print_change_result(json.dumps(document), is_json=True)


@contextmanager
def reporting_changes() -> Iterator[None]:
    """Follow the changes of the command that runs in the block."""
    report = ChangeReport()
    with ExitStack() as stack, report.redirection:
        stack.callback(OBSERVER.reset, OBSERVER.set(report))
        stack.callback(ON_END.reset, ON_END.set(report.end))
        yield


def current_report() -> ChangeReport:
    """Return the running command's report. Outside a command, nothing reads the result."""
    report = OBSERVER.get()
    return report if isinstance(report, ChangeReport) else ChangeReport()


def _effect(plan: ChangePlan, state: str) -> str:
    """Return the outcome's state, or "unknown" if a change that is done may have had no effect."""
    return (
        "unknown" if state == "done" and operation_for(plan.change).may_change_nothing(plan.change) else state
    )


def _plan_document(plan: ChangePlan) -> dict[str, object]:
    return {
        "operation": operation_for(plan.change).name,
        "subject": {"kind": plan.subject.kind.value, "names": plan.subject.names},
        "cluster_id": plan.cluster_id,
        "parameters": dict(operation_for(plan.change).parameters(plan, plan.change)),
        "has_effect": not plan.changes_nothing,
        "facts": plan.facts,
        "warnings": (*plan.profile_notices, *plan.warnings),
        "harms": harm_documents(plan.harms),
        "confirm": plan.confirmation.expected if plan.confirmation.is_typed else None,
        "refusals": [refusal.message for refusal in plan.refusals],
        "undo": plan.undo,
    }


def _outcome_document(plan: ChangePlan, result: ChangeOutcome | BaseException) -> dict[str, object]:
    if not isinstance(result, BaseException):
        state = "unchanged" if plan.changes_nothing and result.is_done else result.state.value
        return {"state": state, "message": result.message, "notes": result.notes}
    if not is_unapplied(result):
        state = "unknown"
    else:
        state = "unchanged" if isinstance(result, NothingToDoError) else "refused"
    return {"state": state, "message": str(failure_of(result)) or "Interrupted.", "notes": ()}
