"""Sets the level of one logger on one broker. `LogLevelTimers` restores a level that has a duration."""

from collections.abc import Iterator, Mapping
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from difflib import get_close_matches
from functools import partial
from typing import Final

from ktui.adapters.changes.change import (
    YES,
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.loggers import (
    INHERIT,
    LEVELS,
    ROOT,
    count_inheritors,
    locate_broker,
    matches_parent,
    read_loggers,
)
from ktui.adapters.changes.operation import ApplyContext, ChangeFollower, Operation, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.broker_loggers import alter_logger
from ktui.adapters.common.errors import ConfigError, NothingToDoError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.duration_text import format_exact_duration
from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.parsing.fields import Field, FieldTimeContext, parse_whole_number
from ktui.adapters.common.request_errors import kafka_error
from ktui.frozen import frozen

MAX_DURATION_MS: Final = 86_400_000
VERBOSE_LEVELS: Final = ("TRACE", "DEBUG")


def parse_level_duration(text: str, now: FieldTimeContext) -> int:
    """Parse a duration from one second to one day into milliseconds. Raises ValueError for anything else."""
    del now
    duration_ms = parse_duration_ms(text)
    if not 1_000 <= duration_ms <= MAX_DURATION_MS:
        raise ValueError("must be between 1s and 1d")
    return duration_ms


@frozen
class SetLogLevel(Change):
    """A request to set a logger to one of `LEVELS` or to `INHERIT`, optionally for a limited time."""

    broker: int
    logger: str
    level: str
    duration_ms: int | None = None
    original: str | None = None
    """The level to go back to, or `INHERIT`. Planning sets it, unless a running timer has supplied it."""
    only_from: str | None = None
    """For a restore: the temporary level. Any other level was set by someone else, or by a restart, and stays."""

    @property
    def key(self) -> tuple[int, str]:
        """Return the broker and the logger, which together identify a level."""
        return self.broker, self.logger

    @property
    def undo(self) -> SetLogLevel:
        """Return the change that restores the original level. This change must have been planned."""
        assert self.original is not None
        return SetLogLevel(self.broker, self.logger, self.original, only_from=self.level)


class SetLogLevelOperation(Operation[SetLogLevel]):
    """The operation that sets a log level in a broker's memory, where it lasts until the broker restarts."""

    name = "set-log-level"
    change = SetLogLevel
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "set a log level",
            "broker log-level",
            PermissionTemplate(AclOperation.ALTER_CONFIGS, SubjectKind.CLUSTER),
        ),
    )
    fields = (
        Field("broker", "Broker", metavar="ID", read=parse_whole_number, is_needed=True, is_here=True),
        Field("logger", "Logger", metavar="[LOGGER]", is_here=True),
        Field("level", "Level", metavar="[LEVEL]", choices=(*LEVELS, INHERIT)),
        Field("duration_ms", "Restore after",
              "Wait this long, e.g. 90s or 10m, and then restore the previous level.", option="--for",
              metavar="DURATION", read=parse_level_duration,
              hint="e.g. 10m; if empty, the level lasts until the broker restarts"),
    )  # fmt: skip
    done = "changed"

    def check(self, change: SetLogLevel) -> None:
        """Raise ConfigError for an unknown level, or one that does not suit the logger or the duration."""
        if change.level not in (*LEVELS, INHERIT):
            raise ConfigError(f"The level must be one of {', '.join(LEVELS)} or {INHERIT}.")
        if change.level == INHERIT and change.logger == ROOT:
            raise ConfigError("The root logger has no parent to inherit from. Specify a level.")
        if change.level == INHERIT and change.duration_ms is not None:
            raise ConfigError(
                f"{INHERIT} cannot be set for a limited time. Specify a level or omit the duration."
            )

    def subject(self, change: SetLogLevel) -> ChangeSubject:
        return ChangeSubject(SubjectKind.BROKER, (str(change.broker),))

    def batch_subject(self, change: SetLogLevel) -> ChangeSubject:
        return ChangeSubject(SubjectKind.LOGGER, (f"{change.logger} on broker {change.broker}",))

    def command_args(self, change: SetLogLevel) -> tuple[str, ...]:
        duration = () if change.duration_ms is None else ("--for", format_exact_duration(change.duration_ms))
        return ("broker", "log-level", str(change.broker), change.logger, change.level, *duration)

    def kafka_command_args(self, change: SetLogLevel) -> tuple[str, ...]:
        command = ("kafka-configs.sh", "--alter", "--broker-logger", str(change.broker))
        if change.level == INHERIT:
            return (*command, "--delete-config", change.logger)
        return (*command, "--add-config", f"{change.logger}={change.level}")

    async def plan(self, context: PlanContext, change: SetLogLevel) -> PlanDraft:
        levels = await read_loggers(context.admin, change.broker)
        _check_current_level(levels, change)
        current = levels[change.logger]
        original = change.original or (INHERIT if matches_parent(levels, change.logger) else current)
        change = replace(change, original=original)
        can_be_restored = original in (*LEVELS, INHERIT)
        if change.duration_ms is not None and not can_be_restored:
            text = (
                f"{change.logger} cannot be changed for a limited time: its level is {original}, which Kafka "
                "cannot set again without a restart. Nothing was changed."
            )
            raise kafka_error(ErrorCode.INVALID_CONFIG, text)
        undo = format_ktui_command(self.command_args(change.undo), context.target)
        return PlanDraft(
            change,
            request=f"IncrementalAlterConfigs: logger {change.logger} of broker {change.broker}",
            receiver=f"broker {change.broker}",
            undo=undo if can_be_restored else f"restart broker {change.broker}.",
            facts=tuple(_plan_facts(levels, change, has_lock=context.target.is_locked)),
            warnings=tuple(_plan_warnings(change)),
        )

    def parameters(self, plan: ChangePlan, change: SetLogLevel) -> Mapping[str, object]:
        """Return the audit details, with the command that restores the level in case ktui is killed."""
        return {
            "logger": change.logger,
            "level": change.level,
            "duration_ms": change.duration_ms,
            "undo": plan.undo,
        }

    def while_sending(
        self, follower: ChangeFollower, plan: ChangePlan, change: SetLogLevel
    ) -> AbstractAsyncContextManager[None]:
        """Start or stop the logger's timer."""
        return follower.log_level_timers.tracking(plan, change)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: SetLogLevel) -> ChangeEvidence:
        level = None if change.level == INHERIT else change.level
        node = await locate_broker(context.admin, change.broker)
        send = partial(alter_logger, broker=change.broker, logger=change.logger, level=level)
        context.report_sent(plan)
        result, lost = await context.await_result(
            context.admin.client.on_broker(ApiKey.INCREMENTAL_ALTER_CONFIGS, node, send)
        )
        subject = f"{change.logger} on broker {change.broker}"
        if result is not None and result.code:
            raise refusal_error(result, f"{subject} was not changed", needs="AlterConfigs on Cluster")
        duration = "" if change.duration_ms is None else f" for {format_exact_duration(change.duration_ms)}"
        return ChangeEvidence(
            lost,
            await context.wait_for_proof(Proof(True, partial(_has_level, context.admin, change))),
            done=f"Set {subject} to {describe_level(change.level)}{duration}.",
            unknown=f"It is unknown whether the level of {subject} was changed.",
            unconfirmed=f"The change was accepted, but {subject} is not reported at the new level.",
        )


def describe_level(level: str) -> str:
    """Return a level for use in a sentence."""
    return "its parent's level" if level == INHERIT else level


def _check_current_level(levels: Mapping[str, str], change: SetLogLevel) -> None:
    """Raise RequestError if the logger does not exist, and NothingToDoError if its level needs no change."""
    current = levels.get(change.logger)
    subject = f"{change.logger} on broker {change.broker}"
    if change.only_from is not None and current != change.only_from:
        raise NothingToDoError(
            f"Left {subject} at {current or 'its default'}: the level was changed or the broker has restarted."
        )
    if current is None:
        similar = [name for name in levels if name.lower().endswith(f".{change.logger.lower()}")]
        similar = similar or get_close_matches(change.logger, levels, n=1)
        hint = (
            f"Did you mean {similar[0]}?"
            if similar
            else "Only loggers that Log4j has configured or used exist."
        )
        text = f"Broker {change.broker} has no logger named {change.logger}. {hint}"
        raise kafka_error(ErrorCode.INVALID_CONFIG, text)
    if change.duration_ms is not None and change.original is None and current == change.level:
        raise NothingToDoError(f"Nothing to do: {subject} is already at {current}.")


async def _has_level(admin: BrokerAdmin, change: SetLogLevel) -> bool:
    """Return whether the broker reports the requested level."""
    levels = await read_loggers(admin, change.broker)
    if change.level != INHERIT:
        return levels.get(change.logger) == change.level
    # Older brokers report the root logger's level for every logger that inherits.
    return matches_parent(levels, change.logger) or levels.get(change.logger) == levels.get(ROOT)


def _plan_facts(levels: Mapping[str, str], change: SetLogLevel, *, has_lock: bool) -> Iterator[str]:
    """Yield the old and new level, the number of other affected loggers, and how long the level lasts."""
    yield f"{change.logger}   {levels[change.logger]} → {describe_level(change.level)}"
    if inheritors := count_inheritors(levels, change.logger):
        yield f"This also affects up to {counted(inheritors, 'logger')} below it."
    if change.duration_ms is None:
        yield "The level lasts until the broker restarts."
    else:
        yield (
            f"ktui restores {describe_level(change.undo.level)} after "
            f"{format_exact_duration(change.duration_ms)}, or earlier if ktui exits."
        )
        if has_lock:
            yield "The level is restored even if changes are locked again by then."


def _plan_warnings(change: SetLogLevel) -> Iterator[str]:
    """Warn about the cost of verbose logging."""
    if change.level in VERBOSE_LEVELS and change.only_from is None:
        yield f"{change.level} logging can slow down a busy broker and fill its disk."
