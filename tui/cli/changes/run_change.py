"""The steps shared by all change commands: show the plan, confirm it, apply it and report the outcome."""

import shlex
import sys
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace

from ktui.adapters.changes.change import Change, SubjectKind
from ktui.adapters.changes.dry_run import NO_VALIDATION, ONE_PARTITION, validate_if_possible
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.harms import Harm, without_absent_harms
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress, ChangeStage, OutcomeState
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topics.configs import SECRET
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import GuardError, RequestError
from ktui.adapters.live.oneshot import open_cluster
from ktui.tui.cli.change_report import current_report
from ktui.tui.cli.changes.change_progress import periodic_progress
from ktui.tui.cli.changes.drawing import print_disk_chart
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.fitting.facts import fit_facts
from ktui.tui.cli.fitting.width import fit_text
from ktui.tui.cli.interactive import is_interactive
from ktui.tui.cli.printing import print_change_result, print_text
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.changes.executor import ChangeExecutor

_DRY_RUN_NOTE = "note: nothing was changed, because this is a dry run."
_UNCONFIRMED_HARM = "Nothing was changed, because the risk was not confirmed."
_SUCCESS_STATES = frozenset({OutcomeState.DONE, OutcomeState.STARTED})


async def change_cluster(
    target: ConnectionConfig,
    change: Change,
    *,
    confirmed: str | None = None,
    is_tried: bool = False,
    print_result: Callable[[str], None] = print_change_result,
) -> int:
    """Connect to the cluster, apply the change and return the exit code.

    With `is_tried`, the cluster only validates the change. `print_result` receives the success message.
    """
    scope = operation_for(change).read_scope(change)
    async with open_cluster(target, for_change=True, scope=scope) as cluster:
        await (cluster.snapshot() if scope.topics is None else cluster.wait_until_reachable())
        if is_tried:
            return await validate_change(cluster.operator, change)
        return await execute_change(cluster.operator, change, confirmed=confirmed, print_result=print_result)


async def execute_change(
    operator: ChangeExecutor,
    change: Change | ChangePlan,
    *,
    confirmed: str | None = None,
    prints_moves: bool = False,
    lists_first: bool = False,
    known_warnings: Collection[str] = (),
    print_result: Callable[[str], None] = print_change_result,
) -> int:
    """Plan a change unless it is already a plan, confirm it if required, apply it and return the exit code.

    With `prints_moves`, reassignment progress is printed. `print_result` receives the success message, or the plan
    in a dry run. `lists_first` always prints the facts, and before the warnings, which a long list would push away.
    `known_warnings` were printed for an earlier change, and are not repeated.
    """
    with periodic_progress(lambda: "Still planning the change."):
        plan = change if isinstance(change, ChangePlan) else await operator.plan(change)
    if operator.is_dry_run:
        try:
            plan, obstacle = await validate_if_possible(operator, plan)
        except RequestError:
            _print_objections(plan)  # They often explain the rejection.
            raise
        current_report().is_validated = obstacle is None and ONE_PARTITION not in plan.warnings
        return report_dry_run([plan], print_result, obstacle=obstacle)
    if lists_first:
        sys.stderr.writelines(f"{safe(line)}\n" for line in fit_facts(plan.facts, sys.stderr))
    for warning in plan.warnings:
        if warning not in known_warnings:
            print_error(f"note: {safe(warning)}")
    confirmation = await obtain_confirmation(replace(plan, facts=()) if lists_first else plan, confirmed)
    plan = as_reviewed(plan) if _has_prompt(plan, confirmed) else plan
    printer = _ProgressPrinter(prints_moves)
    with periodic_progress(printer.unreported):
        outcome = await operator.apply(plan, typed=confirmation, report=printer.report)
    return report_outcome(outcome, print_result)


async def show_plan(operator: ChangeExecutor, change: Change, *, then: str) -> int:
    """Print the plan of a change without applying it. `then` explains how to apply it."""
    plan = await operator.plan(change)
    print_plan(plan)
    print_next_step(operator, [plan], then=then)
    return ExitCode.DONE


def print_plan(plan: ChangePlan) -> None:
    """Print the facts of a plan that is not applied, and the objections to it."""
    for fact in fit_facts(plan.facts):
        print_message(fact)
    if sys.stdout.isatty():  # Scripts read one line per partition from a reassignment plan.
        print_disk_chart(plan)
    _print_objections(plan)


def print_plan_notes(operator: ChangeExecutor, plan: ChangePlan, *, then: str) -> None:
    """Print the objections to a plan that is not applied. `then` explains how to apply it."""
    _print_objections(plan)
    print_next_step(operator, [plan], then=then)


def print_next_step(operator: ChangeExecutor, plans: Sequence[ChangePlan], *, then: str) -> None:
    """Say that the plans were not applied. `then` explains how to apply them, unless one would be blocked."""
    if operator.is_dry_run:
        _print_unvalidated(plans, NO_VALIDATION)
    if operator.is_dry_run or any(plan.refusals for plan in plans):
        print_error(_DRY_RUN_NOTE)
    else:
        print_error(f"note: nothing was changed; {then}")


def report_dry_run(
    plans: Sequence[ChangePlan],
    report: Callable[[str], None] = print_change_result,
    *,
    obstacle: str | None = NO_VALIDATION,
) -> int:
    """Report the plans of `--dry-run` through `report`, and return the exit code."""
    for plan in plans:
        current_report().planned(plan)  # The command may have added warnings.
        for line in (f"Would send {plan.request}", *fit_facts(plan.facts)):
            report(safe(line))
        _print_objections(plan)
    _print_unvalidated(plans, obstacle)
    print_error(_DRY_RUN_NOTE)
    return ExitCode.DONE


def _print_unvalidated(plans: Sequence[ChangePlan], obstacle: str | None) -> None:
    if obstacle and any(
        plan.subject.kind not in (SubjectKind.CONNECTOR, SubjectKind.SCHEMA) for plan in plans
    ):
        print_error(f"note: the cluster has not validated this change: {safe(obstacle)}.")


def _print_objections(plan: ChangePlan) -> None:
    """Print the warnings of a plan that is not applied, and the safeguards that would block it."""
    if plan.changes_nothing:
        print_error(f"note: {safe(operation_for(plan.change).already_text(plan.change))}.")
    for warning in plan.warnings:
        print_error(f"note: {safe(warning)}")
    _print_harms_to_confirm(plan)
    for refusal in plan.refusals:
        print_error(f"note: this change would be blocked: {safe(refusal.message)}")


def print_harms(plan: ChangePlan) -> None:
    for harm in plan.harms:
        print_error(harm_line(harm))


def harm_line(harm: Harm) -> str:
    return f"risk: {safe(harm.message)}"


def _print_harms_to_confirm(plan: ChangePlan) -> None:
    """Print the harms of a plan that is not applied, and the confirmation that they would require."""
    print_harms(plan)
    if plan.harms and not plan.refusals:
        print_error(f"note: a script must accept this with --confirm {_quoted_confirmation(plan)}")


def _quoted_confirmation(plan: ChangePlan) -> str:
    return safe(shlex.quote(plan.confirmation.expected))


async def validate_change(operator: ChangeExecutor, change: Change) -> int:
    """Have the cluster validate the change without applying it, and print the plan and the result."""
    plan = await operator.plan(change)
    result = await operator.validate(change)
    current_report().is_validated = True
    for fact in fit_facts(plan.facts):
        print_message(fact)
    for warning in plan.warnings:
        print_error(f"note: {safe(warning)}")
    _print_harms_to_confirm(plan)
    print_message(operation_for(plan.change).dry_run_message(change, result))
    return ExitCode.DONE


def _has_prompt(plan: ChangePlan, confirmed: str | None) -> bool:
    """Return whether `obtain_confirmation` asks the user about a plan that no guard refuses."""
    is_typed = plan.confirmation.is_typed and confirmed is None
    return (is_typed or plan.confirmation.is_prompted) and is_interactive()


async def obtain_confirmation(plan: ChangePlan, confirmed: str | None) -> str | None:
    """Print a plan's harms, and return its confirmation text, from `--confirm` or from a prompt.

    For a simple yes/no confirmation, running the command is enough. Raises `GuardError` if a prompt is needed
    but there is no terminal, or if `--confirm` does not cover the harms.
    """
    confirmation = plan.confirmation
    print_harms(plan)
    if confirmation.is_prompted and not plan.refusals and is_interactive():
        answer = await prompt_line("Continue? [y/N] ") or ""
        return confirmation.expected if answer.strip().lower() in ("y", "yes") else None
    if not confirmation.is_typed or plan.refusals:
        return confirmation.expected
    is_confirmed = without_absent_harms(confirmed, confirmation) == confirmation.expected
    if plan.harms and not is_confirmed and (confirmed is not None or not is_interactive()):
        raise _unconfirmed_plan_error(plan)
    if confirmed is not None:
        return confirmed
    if not is_interactive():
        subject = f"the change to {plan.name}" if len(plan.subject.names) > 1 else plan.name
        raise GuardError(
            GuardName.NAME,
            f"Nothing was changed: {safe(subject)} was not confirmed. Without a terminal, confirm "
            f"with --confirm {_quoted_confirmation(plan)}.",
        )
    lines = fit_facts(plan.facts, sys.stderr)
    spaces_hint = ", including the leading or trailing spaces," if confirmation.has_surrounding_spaces else ""
    return await prompt_line(
        "\n".join([*lines, f"Type {safe(confirmation.expected)}{spaces_hint} to continue: "])
    )


def _unconfirmed_plan_error(plan: ChangePlan) -> GuardError:
    if SECRET not in plan.command:
        return unconfirmed_harm_error(plan.command)
    # Pasting the plan's command would store the mask as the secret.
    text = f"{_UNCONFIRMED_HARM} To accept it, repeat the command with --confirm {_quoted_confirmation(plan)}"
    return GuardError(GuardName.NAME, text)


def unconfirmed_harm_error(command: str) -> GuardError:
    """Return the refusal that names the command which accepts the harm."""
    return GuardError(GuardName.NAME, f"{_UNCONFIRMED_HARM} To accept it, run: {safe(command)}")


def check_confirmed_names(names: Sequence[str], confirmed: Sequence[str], noun: str) -> None:
    """Validate the `--confirm` names of a deletion before contacting the cluster or prompting the user.

    Raises GuardError if a name matches none of the resources, or if a resource is unconfirmed and there is no
    terminal to prompt on. `noun` is the plural of the resource type.
    """
    for name in confirmed:
        if name not in names:
            raise GuardError(
                GuardName.NAME,
                f"Nothing was deleted: --confirm {safe(name)} does not match any of the specified {noun}.",
            )
    missing = [name for name in names if name not in confirmed]
    if missing and not is_interactive():
        raise GuardError(
            GuardName.NAME,
            f"Nothing was deleted: {safe(missing[0])} was not confirmed. Without a terminal, confirm "
            f"with --confirm {safe(shlex.quote(missing[0]))}.",
        )


async def prompt_line(prompt: str) -> str | None:
    """Prompt on standard error and return the line that the user enters, without its newline, or None at end of
    input.
    """
    *plan, prompt_text = prompt.split("\n")
    # The question may contain a name to copy, whose spaces must not become line breaks.
    sys.stderr.write("\n".join([*(fit_text(line, sys.stderr) for line in plan), prompt_text]))
    sys.stderr.flush()
    line: str | Exception = ""
    try:
        line = await daemon_thread.start(sys.stdin.readline, "typed name")
    finally:
        if not isinstance(line, str) or not line.endswith("\n"):
            sys.stderr.write("\n")
    return line.rstrip("\n") if isinstance(line, str) and line else None


class _ProgressPrinter:
    """A printer of change progress on standard error.

    It always reports lost responses and waits for a quota. It reports reassignment progress only on request.
    """

    def __init__(self, reports_reassignments: bool) -> None:
        self._reports_reassignments = reports_reassignments
        self._last = ""
        self._current = ""
        self._so_far: Callable[[], str] | None = None

    def unreported(self) -> str:
        """Return how far the change has come, unless that was the last message."""
        if self._so_far is not None:
            return self._so_far()
        return "" if self._current == self._last else self._current

    def report(self, progress: ChangeProgress) -> None:
        """Print the progress message, unless its stage is not reported or it repeats the previous message."""
        self._current = progress.message
        self._so_far = progress.so_far or self._so_far
        should_print = _is_always_shown(progress) or (
            self._reports_reassignments and progress.stage is ChangeStage.WAITING
        )
        if should_print and progress.message != self._last:
            self._last = progress.message
            print_error(safe(progress.message))


def report_lost(progress: ChangeProgress) -> None:
    """Print a progress message only if it reports a lost response or a wait for a quota.

    `run_command` reports interruptions.
    """
    if _is_always_shown(progress):
        print_error(safe(progress.message))


def _is_always_shown(progress: ChangeProgress) -> bool:
    return progress.stage is ChangeStage.LOST or progress.cancel_wait is not None


def report_outcome(outcome: ChangeOutcome, report: Callable[[str], None] = print_change_result) -> int:
    """Print the outcome of a change with its notes, and return the matching exit code."""
    is_success = outcome.state in _SUCCESS_STATES
    if is_success:
        report(safe(outcome.message))
    else:
        print_error(safe(outcome.message))
    for note in outcome.notes:
        print_error(f"note: {safe(note)}")
    if len(saved := outcome.saved_to) > 1:
        print_error(f"note: {len(saved):,} definitions were saved in {safe(str(saved[0].parent))}")
    elif saved:
        print_error(f"note: the definition was saved to {safe(str(saved[0]))}")
    if outcome.rollback_command is not None:
        print_error(f"note: to plan a rollback, run: {safe(outcome.rollback_command)}")
    return ExitCode.DONE if is_success else ExitCode.UNKNOWN


def print_message(message: str) -> None:
    """Sanitise a message and print it to standard output."""
    print_text((safe(message),))
