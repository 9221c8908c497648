"""Sends dead letters back to their source topics, as one change with one audit entry regardless of their number."""

import asyncio
import contextlib
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.change import (
    YES,
    ChangeSubject,
    DocumentedChange,
    PermissionRequirement,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.dlq import plan_text
from ktui.adapters.changes.dlq.lost_deliveries import find_lost_deliveries
from ktui.adapters.changes.dlq.newer_values import NewerValues
from ktui.adapters.changes.dlq.other_runs import check_other_runs
from ktui.adapters.changes.dlq.selection import (
    DEFAULT_SEND_RATE,
    DEFAULT_TRIAL_WAIT_S,
    SendBack,
    SendBackProgress,
    SendBackSelection,
    select_dead_letters,
)
from ktui.adapters.changes.dlq.sender import RESUME_HINT, DeadLetterSender
from ktui.adapters.changes.evidence import ChangeEvidence, acknowledged_evidence
from ktui.adapters.changes.groups.readers import read_consumers
from ktui.adapters.changes.harm_evidence import without_unread
from ktui.adapters.changes.harms import Findings, Harm, HarmCheck, harms_to_confirm, unconfirmed_harms
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.operations.send_back_harms import (
    check_newer_values,
    check_targets,
    scan_for_newer_values,
)
from ktui.adapters.changes.plan import ChangePlan, ChangeStage, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.changes.topics.remote_metadata import remote_metadata_warnings
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.produce import may_write_to
from ktui.adapters.common.errors import (
    AdapterError,
    ConfigError,
    NothingToDoError,
    NotSupportedError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext, parse_whole_number
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.dlq.journal import (
    BatchOutcome,
    Journal,
    check_batch_outcome,
    journal_path,
    read_journal,
)
from ktui.adapters.dlq.topic_log import TopicLog
from ktui.adapters.records.partitioning.partitioners import PARTITIONERS

_CAUSE_ID_PATTERN: Final = re.compile("[0-9a-f]{8}")
_POSITION_PATTERN: Final = re.compile("([0-9]{1,9}):([0-9]{1,18})")
_MAX_RATE: Final = 1_000_000
_MAX_WAIT_S: Final = 3_600


def _parse_position(text: str, now: FieldTimeContext) -> tuple[int, int]:
    """Parse `PARTITION:OFFSET`. Raises ValueError if the text has another format."""
    del now
    found = _POSITION_PATTERN.fullmatch(text)
    if found is None:
        raise ValueError("must be PARTITION:OFFSET, for example 2:1500")
    return int(found[1]), int(found[2])


class SendBackOperation(Operation[SendBack]):
    """The operation that redrives records from a dead-letter topic to their source topics or a chosen topic."""

    name = "send-back"
    change = SendBack
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "send dead letters back",
            "dlq send-back",
            PermissionTemplate(AclOperation.READ, SubjectKind.TOPIC),
            PermissionTemplate(AclOperation.WRITE, SubjectKind.TOPIC),
        ),
    )
    done = "written to"
    reads_snapshot = True
    fields = (
        Field("topic", "Topic", metavar="TOPIC", is_needed=True, is_here=True),
        Field("causes", "Causes",
              "Send back only this cause, using its ID from `ktui dlq causes` (repeatable).", option="--cause",
              metavar="ID", is_many=True, hint="cause IDs; empty: all causes"),
        Field("only", "Record", "Send back only the dead letter at this partition and offset.", option="--record",
              metavar="P:OFFSET", read=_parse_position, is_for_shell=True),
        Field("first", "Limit",
              "Send back only the N oldest dead letters that have not been sent back yet.", option="--first",
              metavar="N",
              read=parse_whole_number, hint="oldest first; empty: all not yet sent back"),
        Field("rate", "Rate",
              "Maximum records per second.  [default: "
              f"{DEFAULT_SEND_RATE}]", option="--rate", metavar="N", read=parse_whole_number,
              first=str(DEFAULT_SEND_RATE), hint="records per second"),
        Field("to", "To", "Send to this topic instead of the source topic in the headers.", option="--to",
              metavar="TOPIC", hint="empty: each record's source topic"),
        Field("wait_s", "Wait",
              "How long to wait and see whether the first record of each cause fails again.  [default: "
              f"{DEFAULT_TRIAL_WAIT_S}]",
              option="--wait", metavar="SECONDS", read=parse_whole_number, first=str(DEFAULT_TRIAL_WAIT_S),
              hint="seconds to see if the first record fails again"),
        Field("keeps_timestamp", "Keep timestamps", "Keep each record's timestamp instead of using the current time.",
              option="--keep-timestamp", is_flag=True, hint="no: each record gets the current time"),
        Field("resends", "Resend",
              "Include dead letters that were already sent to another topic, or whose target lost them or is unknown. "
              "With --record, resend the record even to the same topic.", option="--resend",
              is_flag=True, hint="yes: include those already sent to another topic"),
        Field("partitioner", "Partitioner", "Partitioner of the target topic, such as murmur2 (Java), "
              "crc32 (librdkafka) or fnv1a (Sarama). By default it is inferred from the topic's newest records.",
              option="--partitioner", metavar="NAME", is_for_shell=True),
        Field("without_transactions", "No transactions",
              "Send without transactions, for clusters that do not support them.",
              option="--no-transactions", is_flag=True, is_for_shell=True),
        Field("replaces_newer", "Replace newer", is_flag=True, is_for_form=True,
              hint="no: skip keys with a newer value in a compacted topic"),
    )  # fmt: skip

    def check(self, change: SendBack) -> None:
        """Raise ConfigError if a cause ID, the limit, rate, wait, partitioner or target topic is invalid."""
        for cause in change.causes:
            if not _CAUSE_ID_PATTERN.fullmatch(cause):
                raise ConfigError(
                    f"{cause!r} is not a cause ID. Run "
                    f"`{suggest('dlq', 'causes', Positional(change.topic))}` to list the IDs."
                )
        if change.first is not None and change.first < 1:
            raise ConfigError("The number of dead letters must be at least 1.")
        if not 1 <= change.rate <= _MAX_RATE:
            raise ConfigError(f"The rate must be between 1 and {_MAX_RATE:,} records per second.")
        if not 0 <= change.wait_s <= _MAX_WAIT_S:
            raise ConfigError(f"The wait must be between 0 and {_MAX_WAIT_S:,} seconds.")
        if change.partitioner not in (None, *PARTITIONERS):
            raise ConfigError(
                f"Unknown partitioner {change.partitioner!r}. Choose one of: {', '.join(PARTITIONERS)}."
            )
        if change.to == change.topic:
            raise ConfigError(
                f"Cannot send dead letters from {change.topic} to the same topic. Choose a different target topic."
            )

    def subject(self, change: SendBack) -> ChangeSubject:
        """Return the topics that will be written to, which are what the guards must check.

        They are only known after planning. Until then, this is the `to` topic or the dead-letter topic.
        """
        if change.choice is None or not change.choice.record_ids:
            return ChangeSubject.topics(change.to or change.topic)
        return ChangeSubject.topics(*sorted(change.choice.by_target))

    def required_permissions(self, change: SendBack) -> tuple[PermissionRequirement, ...]:
        """Return the Write permission for each target topic. Planning has already proved Read access."""
        if change.choice is not None and not change.choice.record_ids:
            return ()
        return tuple(
            PermissionRequirement.topic(AclOperation.WRITE, name) for name in self.subject(change).names
        )

    def harm_name(self, change: SendBack) -> str:
        return change.topic

    def not_done_text(self, change: SendBack) -> str:
        """Return the phrase that reports that no dead letters were sent back."""
        return f"No dead letters from {change.topic} were sent back"

    def command_args(self, change: SendBack) -> tuple[str, ...]:
        options = (
            *(("--cause", cause) for cause in change.causes),
            ("--record", change.only and "{}:{}".format(*change.only)),
            ("--first", change.first),
            ("--rate", None if change.rate == DEFAULT_SEND_RATE else change.rate),
            ("--to", change.to),
            ("--partitioner", change.partitioner),
            ("--wait", None if change.wait_s == DEFAULT_TRIAL_WAIT_S else change.wait_s),
        )
        flags = (
            ("--keep-timestamp", change.keeps_timestamp),
            ("--resend", change.resends),
            ("--no-transactions", change.without_transactions),
        )
        given = (word for option, value in options if value is not None for word in (option, str(value)))
        return (
            "dlq",
            "send-back",
            Positional(change.topic),
            *given,
            *(flag for flag, is_on in flags if is_on),
            "--execute",
        )

    async def plan(self, context: PlanContext, change: SendBack) -> PlanDraft:
        admin = context.admin
        log = TopicLog(admin, await require_topic(admin, change.topic))
        if change.to is not None:
            await require_topic(admin, change.to)
        choice, harms = await _select_without_superseded(context, change, log)
        faults = log.error_messages()
        if not choice.record_ids and not choice.superseded:
            raise log.unread_error() if faults else _nothing_to_send_error(change, choice)
        choice.in_transactions = not change.without_transactions and await _may_use_transactions(
            admin, change
        )
        duplicates = await check_other_runs(admin, change, choice)
        harms = (*harms, *duplicates, *check_targets(choice))
        consumers = {
            target.topic.name: await read_consumers(context, target.topic) for target in choice.written_to
        }
        readers = {name: groups for name, (groups, _) in consumers.items()}
        return PlanDraft(
            replace(change, choice=choice, tally=SendBackProgress(stop=change.tally.stop)),
            request=f"Produce {plan_text.format_dead_letter_count(len(choice.record_ids))} from {change.topic}",
            undo=f"Not possible: produced records cannot be recalled. The dead letters remain in {change.topic}.",
            receiver="the partition leaders",
            facts=(
                *plan_text.plan_facts(change, choice),
                *plan_text.retry_topic_hints(choice, context.snapshot.topics),
            ),
            warnings=(
                *(text for topic in readers for text in remote_metadata_warnings(topic)),
                *plan_text.plan_warnings(change, choice, readers),
                *dict.fromkeys(text for _, warnings in consumers.values() for text in warnings),
                *_superseded_notes(choice),
                *faults,
                *_missing_cause_warnings(change, choice),
            ),
            # The sender keeps scanning, and skips what is superseded later.
            harm_checks=(HarmCheck.settled(harms),) if harms else (),
        )

    def parameters(self, plan: ChangePlan, change: SendBack) -> Mapping[str, object]:
        assert change.choice is not None
        return {
            "from": change.topic,
            "records": dict(change.choice.by_target),
            "payloads_from": dict(change.choice.payloads_from),
            "causes": sorted(cause.id for cause in change.choice.causes),
            "rate": change.rate,
            "transactional_id": change.transactional_id if change.choice.in_transactions else None,
        }

    def preconditions(self, change: SendBack) -> Preconditions:
        assert change.choice is not None
        for topic in (target.topic for target in change.choice.written_to):
            yield Precondition("topic", topic, partial(require_topic, name=topic.name, topic_id=topic.id))

    def interruption_message(self, change: SendBack, stage: ChangeStage) -> str:
        """Return a message that says how many records were sent before the interruption."""
        if stage is ChangeStage.CHECKING:
            return super().interruption_message(change, stage)
        return f"Interrupted. {_sent_summary(change)}. {RESUME_HINT}"

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: SendBack) -> ChangeEvidence:
        choice = change.choice
        assert choice is not None
        if not choice.record_ids:
            text = f"{self.not_done_text(change)}, because they would replace newer values."
            return acknowledged_evidence(text, is_whole=False)
        planned_skips = len(choice.superseded)
        with contextlib.ExitStack() as stack:
            try:
                stack.enter_context(Journal.lock(choice.journal))
            except BlockingIOError:
                raise _invalid_request_error(
                    f"Another ktui process on this machine is sending back dead letters from {change.topic}. "
                    "Wait for it to finish."
                ) from None
            except OSError as error:
                raise ConfigError(
                    f"Cannot write the send-back journal {choice.journal}: {error.strerror}. Nothing was sent."
                ) from None
            sender = DeadLetterSender(
                context, change, choice, await asyncio.to_thread(Journal, choice.journal)
            )
            context.report_sent(plan)
            try:
                await sender.run()
            except AdapterError as error:
                return _handle_send_error(change, error, sender.due)
        if late := choice.superseded[planned_skips:]:
            sender.notes.append(f"Superseded since the plan: {plan_text.format_superseded(late)}.")
        return _build_evidence(change, sender)


async def _may_use_transactions(admin: BrokerAdmin, change: SendBack) -> bool:
    """Return whether the transactional ID can be used, without fencing another run that is using it."""
    probe = partial(may_write_to, transactional_id=change.transactional_id)
    try:
        return await admin.client.on_any_broker(ApiKey.END_TXN, probe)
    except NotSupportedError:
        return False


async def _select_without_superseded(
    context: PlanContext, change: SendBack, log: TopicLog
) -> tuple[SendBackSelection, Findings]:
    """Select the dead letters, and return the harms of those that may replace newer values.

    Only a topic that is known to be compacted has dead letters skipped. If the rest would still need the phrase that
    replaces newer values, none is skipped, so that the plan shows all that this phrase accepts.
    """
    select = partial(_select_dead_letters, context, log=log, skips_unwritable=True)
    choice = await select(change)
    if not choice.record_ids and any(target and target.is_unwritable for target in choice.targets.values()):
        # Nothing else is blocked, so show the whole plan and let the permission guard refuse it.
        return await select(change, skips_unwritable=False), ()
    scan = partial(scan_for_newer_values, context.admin, replaces_newer=change.replaces_newer)
    scans = await scan(choice)
    findings = check_newer_values(choice, scans)
    if findings and not change.replaces_newer and all(isinstance(one, Harm) for one in findings.values()):
        candidates = choice
        candidate_scans = scans
        if len(choice.record_ids) == change.first:  # Later dead letters take the place of the skipped ones.
            candidates = await select(replace(change, first=None))
            candidate_scans = await scan(candidates)
        finished = without_unread(candidate_scans)
        compacted = [target.topic.name for target in candidates.written_to if target.is_compacted]
        rest = await select(
            change, newer_values={name: finished[name] for name in finished.keys() & compacted}
        )
        if not check_newer_values(rest, candidate_scans):
            rest.newer_values = finished
            rest.harms_of_skipped = unconfirmed_harms(
                harms_to_confirm(check_targets(candidates)), harms_to_confirm(check_targets(rest))
            )
            return rest, ()
    choice.newer_values = {name: one for name, one in without_unread(scans).items() if name not in findings}
    return choice, tuple(findings.values())


def _superseded_notes(choice: SendBackSelection) -> Iterator[str]:
    if choice.superseded:
        yield f"Skipped to keep newer values: {plan_text.format_superseded(choice.superseded)}."
    for harm in choice.harms_of_skipped:
        yield f"Sending the skipped dead letters has another risk. {harm.message}"


async def _select_dead_letters(
    context: PlanContext,
    change: SendBack,
    *,
    log: TopicLog,
    skips_unwritable: bool,
    newer_values: Mapping[str, NewerValues] | None = None,
) -> SendBackSelection:
    """Read the dead-letter topic and the journal of earlier runs, and select the dead letters to send."""
    spans = await log.spans()
    path = journal_path(context.state_directory, context.identity.cluster_id, log.name, log.id)
    firsts = {partition: span.start for partition, span in spans.items()}
    choice = SendBackSelection(
        log.id, path, firsts, Masks(context.target.mask_rules), skips_unwritable=skips_unwritable
    )
    choice.newer_values = newer_values or {}
    sent = await asyncio.to_thread(read_journal, path)
    if sent.last is not None:
        ending = await check_batch_outcome(context.admin, sent.last)
        if ending in (BatchOutcome.OPEN, BatchOutcome.UNKNOWN):
            choice.broken_off = len(sent.last.record_ids), ending
            choice.in_doubt = set(sent.last.record_ids)
        sent.resolve_pending(is_stored=ending is BatchOutcome.COMMITTED)
    choice.history = sent.by_target
    choice.lost = await find_lost_deliveries(context.admin, sent)
    choice.receipts = {
        target: [sent.receipt(target, one) for one in record_ids if (target, one) not in choice.lost]
        for target, record_ids in sent.by_target.items()
    }
    if change.only is not None:
        partition, offset = change.only
        spans = {partition: range(offset, offset + 1)} if offset in spans.get(partition, ()) else {}
    await select_dead_letters(context.admin, change, choice, log.records(spans), sent.record_ids)
    if change.only is None and len(choice.record_ids) != change.first:
        choice.unread = log.error_messages()
    return choice


def _missing_cause_warnings(change: SendBack, choice: SendBackSelection) -> list[str]:
    """Return a warning about requested cause IDs that match no dead letter.

    There is no warning if `first` ended the scan early, since the cause may appear later in the topic.
    """
    is_fully_read = len(choice.record_ids) != change.first
    absent = [cause for cause in change.causes if cause not in choice.met]
    return (
        [f"{change.topic} has no dead letters with cause {', '.join(absent)}."]
        if absent and is_fully_read
        else []
    )


def _nothing_to_send_error(change: SendBack, choice: SendBackSelection) -> AdapterError:
    """Return the error that explains why no dead letter can be sent."""
    reasons = [*plan_text.unsendable_warnings(choice), *_missing_cause_warnings(change, choice)]
    if change.only is not None and not choice.met:
        reasons = ["{} has no matching dead letter at {}:{}.".format(change.topic, *change.only)]
    if reasons:
        return _invalid_request_error(" ".join(("Nothing can be sent back.", *reasons)))
    if choice.sent_before:
        return NothingToDoError(f"Nothing is left to send: {plan_text.describe_already_sent(change, choice)}")
    return NothingToDoError(f"{change.topic} contains no dead letters.")


def _invalid_request_error(message: str) -> RequestError:
    return kafka_error(ErrorCode.INVALID_REQUEST, message)


def _sent_summary(change: SendBack, due: int | None = None) -> str:
    """Return a phrase such as "Sent 3 of 5 dead letters from orders-dlq back to orders"."""
    assert change.choice is not None
    sent = change.tally.sent
    count = (
        plan_text.format_dead_letter_count(sent)
        if due in (None, sent)
        else f"{sent:,} of {plan_text.format_dead_letter_count(due or 0)}"
    )
    return f"Sent {count} from {change.topic} back to {', '.join(sorted(change.choice.by_target))}"


def _handle_send_error(change: SendBack, error: AdapterError, due: int) -> ChangeEvidence:
    """Return the evidence for a run that an error ended. Re-raises the error if definitely nothing was sent."""
    if isinstance(error, UnknownOutcomeError):
        return ChangeEvidence(
            f"{_sent_summary(change, due)} before an error occurred: {error}"
            if change.tally.sent
            else str(error),
            False,
        )
    if not change.tally.sent:
        raise error
    if change.tally.sent == due:
        return _all_sent_evidence(change, (str(error),))
    return acknowledged_evidence(
        f"{_sent_summary(change, due)} before an error occurred: {str(error).rstrip('.')}. {RESUME_HINT}",
        is_whole=False,
    )


def _all_sent_evidence(change: SendBack, notes: tuple[str, ...]) -> ChangeEvidence:
    """Return the evidence for a run that sent everything in its plan.

    The outcome is still partial if part of the topic could not be read or other dead letters could not be sent.
    """
    assert change.choice is not None
    if change.choice.unread:
        message = f"{_sent_summary(change)}, but there may be more. {' '.join(change.choice.unread)}"
        return acknowledged_evidence(message, is_whole=False, notes=notes)
    if change.choice.superseded or (change.choice.left and len(change.choice.record_ids) != change.first):
        others = counted(change.choice.left.total(), "other dead letter")
        return acknowledged_evidence(
            f"{_sent_summary(change)}. {others} could not be sent.", is_whole=False, notes=notes
        )
    return acknowledged_evidence(f"{_sent_summary(change)}.", notes=notes)


def _build_evidence(change: SendBack, sender: DeadLetterSender) -> ChangeEvidence:
    """Return the evidence for a run that ended without an error, explaining any dead letters that were not sent."""
    tally = change.tally
    notes = tuple(sender.notes)
    sent = f"{_sent_summary(change, sender.due)}."
    if tally.came_back:
        causes = ", ".join(cause.id for cause in tally.came_back)
        consequence = ", so the rest were skipped" if tally.sent < sender.due else ""
        trial = "trial record for cause" if len(tally.came_back) == 1 else "trial records for causes"
        message = f"{sent} The {trial} {causes} failed again{consequence}. Fix the failure, then try again."
        return acknowledged_evidence(message, is_whole=False, notes=notes)
    if tally.sent == sender.due:
        return _all_sent_evidence(change, notes)
    reason = "The rest could not be sent." if sender.left else "The rest are no longer in the topic."
    reason = "The run was stopped before the rest were sent." if tally.stop.is_set() else reason
    return acknowledged_evidence(f"{sent} {reason}", is_whole=False, notes=notes)
