"""The dialogs that delete topics, after showing what would be lost."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import ClassVar, Final

from textual.binding import Binding, BindingType

from ktui.adapters.changes.operations.delete_topics import DeleteTopics, write_warnings
from ktui.adapters.changes.plan import ChangePlan, TopicImpact
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes, has_stale_size
from ktui.adapters.common.formats import counted
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.change_plan import objection_lines, target_line, warning_lines
from ktui.tui.text.formats import UNKNOWN, age, number, rate, size_with_unit
from ktui.tui.text.sanitise import safe
from ktui.tui.tty.terminal import is_served
from ktui.widgets.text.cells import Line, TextRun, Tone, line

_MAX_CLOCK_SKEW_S: Final = 60.0


class _DeletionDialog(ChangeDialog):
    """A dialog that deletes topics. The user can leave it to choose a directory for their backups."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+s", "choose_backup", "Back up first", show=False, priority=True)
    ]
    wants_backup = False

    def action_choose_backup(self) -> None:
        """Close the dialog with `wants_backup` set. The web view must not write to the server's disk."""
        if not self._was_confirmed and not is_served():
            self.wants_backup = True
            self.action_leave()

    def _key_hints(self, plan: ChangePlan) -> str:
        if _has_backup(plan):
            return "esc cancel   ^s change backup directory   ^y copy command"
        backup = "" if plan.refusals or is_served() else "^s back up first   "
        return f"esc cancel   {backup}^y copy command"


class DeleteTopicsDialog(_DeletionDialog):
    """A dialog that deletes several topics."""

    def __init__(self, state: ConsoleState, names: Sequence[str], backup_directory: Path | None) -> None:
        change = DeleteTopics(tuple(DeleteTopic(name, backup_directory=backup_directory) for name in names))
        super().__init__(state, change, f"Delete {len(names)} topics", action="Delete all")


class DeleteTopicDialog(_DeletionDialog):
    """A dialog that shows the impact of deleting a topic, and requires its name as confirmation."""

    _IS_COMPACT = True

    def __init__(self, state: ConsoleState, name: str, backup_directory: Path | None = None) -> None:
        prompt = "Type the name to delete it:"
        change = DeleteTopic(name, backup_directory=backup_directory)
        super().__init__(state, change, "Delete a topic", action="Delete", prompt=prompt)
        self._topic_name = name

    def format_plan(self, plan: ChangePlan) -> tuple[Line, ...]:
        """Format the deletion plan together with the topic's current message rate."""
        settings = self._state.settings
        rates = self._state.newest_rates
        per_s = rates.with_lower_bounds.per_s(self._topic_name) or rates.per_s(self._topic_name)
        snapshot = self._state.snapshot
        is_stale = has_stale_size(snapshot.topics.get(self._topic_name), brokers_with_stale_sizes(snapshot))
        stale_bytes = snapshot.sizes.by_topic.get(self._topic_name) if is_stale else None
        return tuple(
            _iter_deletion_lines(plan, *settings.cluster_label, per_s, self._state.now(), stale_bytes)
        )


# Formatting the deletion plan


def _iter_deletion_lines(
    plan: ChangePlan,
    cluster: str,
    environment: str | None,
    per_s: float | None,
    now: float,
    stale_bytes: int | None = None,
) -> Iterator[Line]:
    """Yield the lines of a deletion plan: the target, refusals, size, activity and warnings."""
    yield target_line(plan.name, cluster, environment)
    yield from objection_lines(plan)
    impact = plan.impact or TopicImpact(None, None)
    size = (
        size_with_unit(impact.size_bytes) if stale_bytes is None else f"{size_with_unit(stale_bytes)} (stale)"
    )
    facts = [f"RF {number(impact.replication_factor)}", f"size {size}"]
    if impact.partitions is not None:
        facts.insert(0, counted(impact.partitions, "partition"))
    loss = "" if plan.refusals or _has_backup(plan) else ". The records will be lost."
    yield line(", ".join(facts) + loss)
    if per_s:
        yield (TextRun(f"▲ Written now: {rate(per_s)} msg/s", Tone.BAD),)
    else:
        yield line(f"{rate(per_s)} msg/s now   {_describe_records(impact, now)}")
        yield from ((TextRun(f"▲ {text}", Tone.BAD),) for text in write_warnings(impact, now))
    if impact.is_internal:
        yield (TextRun("▲ This is an internal topic: Kafka stores its own state in it.", Tone.BAD),)
    yield from warning_lines(plan)
    if _has_backup(plan) and not plan.refusals:
        yield from (line(safe(fact)) for fact in plan.facts)


def _has_backup(plan: ChangePlan) -> bool:
    return any(definition.backup is not None for definition in plan.definitions)


def _describe_records(impact: TopicImpact, now: float) -> str:
    """Describe the topic's contents, as in `newest record 3m ago   1,200 offsets`.

    Producers can set any timestamp, so the newest record may be dated in the future.
    """
    if impact.is_empty:
        return "no records"
    offsets = "" if impact.offsets is None else f"   {counted(impact.offsets, 'offset')}"
    if impact.last_write_ms is None:
        return f"newest record {UNKNOWN}{offsets}"
    elapsed = now - impact.last_write_ms / 1000
    return f"newest record {'dated in the future' if elapsed < -_MAX_CLOCK_SKEW_S else f'{age(elapsed)} ago'}{offsets}"
