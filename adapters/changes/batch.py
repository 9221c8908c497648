"""Plans and applies the same change to several resources, for operations that take only one resource at a time.

Every change still passes through `ChangeExecutor`, with its own guards, recheck and audit entries.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from itertools import batched
from typing import Any, Final

from ktui.adapters.changes.change import YES, Change, ChangeSubject, Confirmation, ConfirmKind
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.harms import found_harms, harm_confirmation
from ktui.adapters.changes.operation import Operation, ReportProgress
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, OutcomeState
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.shared_reads import MAX_PLAN_AGE_S, read_together, sharing_reads
from ktui.adapters.changes.user_sources import planned_together
from ktui.adapters.common.errors import AdapterError, ConfigError, NothingToDoError
from ktui.adapters.common.running_work import track
from ktui.frozen import frozen

MAX_BATCH_SIZE: Final = 50
"""The maximum number of changes in a batch. A longer plan would be confirmed without being read."""
_MAX_LISTED_OUTCOMES: Final = 3
_MAX_LISTED_NAMES: Final = 6


@frozen
class BatchPlan:
    """The plans of a batch, and the reasons why its other changes are unnecessary."""

    plans: tuple[ChangePlan, ...]
    skipped: tuple[str, ...] = ()


@frozen
class ChangeBatch(Change):
    """Changes of one operation that are confirmed together and applied in order. It has no operation of its own."""

    changes: tuple[Change, ...]

    @property
    def _operation(self) -> Operation[Any]:
        return operation_for(self.changes[0])

    @property
    def subject(self) -> ChangeSubject:
        """Return the resources of all changes."""
        subjects = [*map(self._operation.batch_subject, self.changes)]
        return ChangeSubject(subjects[0].kind, tuple(subject.text for subject in subjects))

    @property
    def confirmation(self) -> Confirmation:
        """Return a phrase such as `delete 3 users` if any change requires a typed name, and otherwise `yes`."""
        kinds = {self._operation.confirmation(change).kind for change in self.changes}
        if kinds <= {ConfirmKind.NONE, ConfirmKind.YES}:
            return YES
        return Confirmation.phrase(self._phrase)

    @property
    def _phrase(self) -> str:
        verb = self._operation.name.partition("-")[0]
        return f"{verb} {self.subject.text}"

    def check(self) -> None:
        """Raise ConfigError if there are too many changes or one of them is invalid."""
        if len(self.changes) > MAX_BATCH_SIZE:
            raise ConfigError(f"Cannot change {self.subject.text} at once. Select at most {MAX_BATCH_SIZE}.")
        for change in self.changes:
            self._operation.check(change)

    async def plan(self, executor: ChangeExecutor) -> BatchPlan:
        """Plan every change, skipping those that are already in effect.

        Raises the error of the first change that cannot be planned, or `NothingToDoError` if all are skipped.
        """
        self.check()
        plans: list[ChangePlan] = []
        skipped: list[str] = []

        async def plan_or_skip(change: Change) -> None:
            try:
                plans.append(await executor.plan(change))
            except NothingToDoError as error:
                skipped.append(str(error))

        await plan_each(self.changes, plan_or_skip)
        if not plans:
            raise NothingToDoError(" ".join(skipped))
        return BatchPlan(tuple(plans), tuple(skipped))

    def summarize(self, batch: BatchPlan) -> ChangePlan:
        """Combine the plans into one for display. A refusal of any change refuses the whole batch."""
        plans = batch.plans
        has_one_undo = len({plan.undo for plan in plans}) == 1
        facts = (fact for plan in plans for fact in _plan_facts(plan, with_undo=not has_one_undo))
        warned: dict[str, list[str]] = {}
        for plan in plans:
            for warning in plan.warnings:
                warned.setdefault(warning, []).append(_name(plan))
        checks = tuple(check for plan in plans for check in plan.harm_checks)
        return replace(
            plans[0],
            subject=self.subject,
            facts=(*facts, *(f"Skipped: {reason}" for reason in batch.skipped)),
            warnings=tuple(
                text if len(names) == len(plans) > 1 else f"{', '.join(names)}: {text}"
                for text, names in warned.items()
            ),
            undo=plans[0].undo if has_one_undo else "see each entry above.",
            command=" && ".join(plan.command for plan in plans),
            kafka_command=None,
            confirmation=harm_confirmation(self.confirmation, self._phrase, found_harms(checks)),
            harm_checks=checks,
            changes_nothing=all(plan.changes_nothing for plan in plans),
            refusals=tuple(dict.fromkeys(refusal for plan in plans for refusal in plan.refusals)),
        )

    async def apply(
        self, executor: ChangeExecutor, batch: BatchPlan, *, report: ReportProgress | None = None
    ) -> ChangeOutcome:
        """Apply the plans in order, once the user has given `confirmation`, and stop at the first that fails.

        The outcome says which changes were made and which were not attempted.
        """
        for plan in batch.plans:
            for refusal in plan.refusals:
                raise refusal.as_error()
        executor = executor.for_list()
        messages: list[str] = []
        notes: list[str] = []
        for done, plan in enumerate(batch.plans):
            try:
                with track(
                    f"Batch of {len(batch.plans)} changes", partial(_interruption_message, batch, done)
                ):
                    outcome = await executor.apply(plan, typed=plan.confirmation.expected, report=report)
            except AdapterError as error:
                return _stopped(batch, done, (str(error),))
            if not outcome.is_done:
                return _stopped(batch, done, (outcome.message, *outcome.notes))
            messages.append(outcome.message)
            notes += outcome.notes
        checked = await executor.check_lasting()
        if reverted := [text for _, one in checked for text in (one.message, *one.notes)]:
            return ChangeOutcome(OutcomeState.INCOMPLETE, reverted[0], notes=(*reverted[1:], *notes))
        if len(messages) > _MAX_LISTED_OUTCOMES:
            messages = [f"All {len(messages)} changes were made."]
        return ChangeOutcome(OutcomeState.DONE, " ".join(messages), notes=tuple(dict.fromkeys(notes)))


async def plan_each[C: Change, T](changes: Sequence[C], plan: Callable[[C], Awaitable[T]]) -> list[T]:
    """Call `plan` for each change of one operation in order. The changes of each batch share their reads."""
    results: list[T] = []
    with planned_together():
        for batch in batched(changes, MAX_BATCH_SIZE, strict=False):
            subjects = [operation_for(change).subject(change) for change in batch]
            with sharing_reads(MAX_PLAN_AGE_S) if len(changes) > 1 else nullcontext():
                read_together(subjects[0].kind, (name for subject in subjects for name in subject.names))
                results += [await plan(change) for change in batch]
    return results


def batch_or_single(changes: Sequence[Change]) -> Change:
    """Return a batch of the changes, or the change itself if there is only one."""
    return changes[0] if len(changes) == 1 else ChangeBatch(tuple(changes))


def _name(plan: ChangePlan) -> str:
    """Return the name under which a plan is listed in its batch."""
    return operation_for(plan.change).batch_subject(plan.change).text


def _plan_facts(plan: ChangePlan, *, with_undo: bool) -> Iterator[str]:
    """Yield the name of a plan's resource, with its facts and optionally its undo instructions indented below."""
    yield _name(plan)
    yield from (f"  {fact}" for fact in plan.facts)
    if with_undo:
        yield f"  To undo: {plan.undo}"


def _list_names(names: Sequence[str]) -> str:
    """List consecutive changes, or only the first and the last if all of them might not fit on the screen."""
    if len(names) <= _MAX_LISTED_NAMES:
        return ", ".join(names)
    return f"the {len(names)} changes from {names[0]} to {names[-1]}"


def _interruption_message(batch: BatchPlan, done: int) -> str:
    """Return which changes an interrupted batch has made, and which it has not attempted."""
    outcome = _stopped(batch, done, ())
    return " ".join(("Interrupted.", outcome.message, *outcome.notes))


def _stopped(batch: BatchPlan, done: int, reasons: Sequence[str]) -> ChangeOutcome:
    """Return the outcome of a batch that stopped after `done` changes, because the next one did not complete."""
    names = [_name(plan) for plan in batch.plans]
    parts = {"Done": names[:done], "Not attempted": names[done + 1 :]}
    notes = (f"{label}: {_list_names(part)}." for label, part in parts.items() if part)
    message = f"Stopped at {names[done]}, after {done} of {len(names)} changes."
    return ChangeOutcome(OutcomeState.INCOMPLETE, message, notes=(*reasons, *notes))
