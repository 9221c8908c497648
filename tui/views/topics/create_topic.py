"""The form that creates a topic."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, ClassVar, Final

from textual.binding import Binding, BindingType

from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.change import Change, ChangeSubject, Confirmation, ConfirmKind
from ktui.adapters.changes.config_units import Meant, with_needed_unit
from ktui.adapters.changes.plan import ChangeOutcome, ChangeProgress
from ktui.adapters.changes.shell import format_create_command
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.create_fields import (
    CREATE_FIELDS,
    DEDICATED_CONFIG_FIELDS,
    MIN_ISR,
    POLICIES,
)
from ktui.adapters.changes.topics.warnings import create_warnings
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.cluster.cordons import is_cordoned
from ktui.adapters.cluster.fenced import fenced_brokers
from ktui.adapters.cluster.min_isr import min_isr_strictness
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.frozen import frozen
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.change_form import input_spec
from ktui.tui.dialogs.config_help import config_help_text
from ktui.tui.dialogs.quota_notice import QuotaNotice
from ktui.tui.text.formats import UNKNOWN, duration_ms
from ktui.tui.text.sanitise import safe
from ktui.tui.views.topics import new_topic
from ktui.widgets.forms.form import TALL_TERMINAL_ROWS, FormOutcome, FormScreen
from ktui.widgets.forms.form_fields import FieldSpec
from ktui.widgets.forms.inputs import LinesInput
from ktui.widgets.text.cells import Line, TextRun, Tone, line
lazy from ktui.adapters.live.connect import LiveCluster

_DEFAULT: Final = "broker default"
_SAFER: Final = "safer than the broker default of 1"
SAFE_REPLICATION_FACTOR: Final = 3
"""The replication factor that tolerates one broker failing while another is being restarted."""


@frozen
class SourceTopic:
    """An existing topic whose settings prefill the form for a new topic."""

    topic: Topic
    overrides: Mapping[str, str] | None = None
    """The topic's config overrides, or None if they could not be read."""
    failure: str = ""
    """The reason why the overrides could not be read, if it is known."""


MAX_COMMAND_LENGTH: Final = 120
"""The number of characters of the shell command to preview, about two lines.

The fields need space too, and ctrl+y copies the whole command. A tall terminal shows three times as much.
"""
_NUMBER_WIDTH: Final = 10
_CHOICE_WIDTH: Final = 20
_LAYOUT: Final[Mapping[str, Mapping[str, Any]]] = {
    "partitions": {"section": "Partitions and replication", "width": _NUMBER_WIDTH},
    "replication_factor": {"width": _NUMBER_WIDTH},
    "min_isr": {"width": _NUMBER_WIDTH},
    "cleanup": {"section": "Data retention", "width": _CHOICE_WIDTH},
    "retention": {"width": _CHOICE_WIDTH, "hint": "e.g. 7d, 36h or forever"},
    "configs": {"is_advanced": True},
    "assignment": {
        "is_advanced": True,
        "placeholder": "automatic",
        "hint": "e.g. 1:2,2:3, instead of partitions and RF",
    },
}
"""The presentation of each field, as arguments for its `FieldSpec`."""


class CreateTopicForm(FormScreen):
    """A form that creates a topic.

    The input is checked while it is typed. A validation would spend the mutation quota that the creation needs.
    """

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+y", "copy_command", "Copy the command", show=False, priority=True, id="form.copy")
    ]

    def __init__(
        self,
        state: ConsoleState,
        defaults: TopicDefaults,
        *,
        name: str = "",
        like: SourceTopic | None = None,
        again: CreateTopic | None = None,
        known: Mapping[str, ConfigValue] | None = None,
    ) -> None:
        """Create the form.

        `like` is a topic to copy, `again` is the definition of a deleted topic to recreate, and `known` holds
        the available configs with their documentation.
        """
        self._state = state
        self._known = known or {}
        self._defaults = defaults
        self.outcome: ChangeOutcome | None = None
        self.unconfirmed: CreateTopic | None = None
        """The submitted topic, if it was not created because it has a harm that the user must confirm."""
        self._quota_notice = QuotaNotice(self)
        title = "Create a topic" if like is None else f"Create a topic like {safe(like.topic.name)}"
        title = title if again is None else f"Recreate {safe(again.name)} as an empty topic"
        warning = line(TextRun("▲ Could not read the source topic's configs, so none are copied.", Tone.WARN))
        initial = _InitialValues.choose(
            defaults, _count_replica_hosts(state.newest), like, again, len(state.newest.brokers)
        )
        super().__init__(
            title,
            _field_specs(defaults, name, initial, tuple(self._known)),
            check=lambda values: new_topic.check(values, state.newest),
            submit=self._submit_topic,
            preview=self._command_and_warnings,
            intro=(warning,) if like is not None and like.overrides is None else (),
        )

    def on_mount(self) -> None:
        self.query_one("#box").border_subtitle = "ctrl+y copies the command"

    def _build_request(self, values: Mapping[str, str]) -> CreateTopic:
        """Build the topic creation request from the form's values. Raises `ConfigError` or `ValueError` if they
        are invalid.
        """
        return new_topic.parse_topic_form(values, default_min_isr=self._defaults.min_isr)

    def _command_and_warnings(self, values: Mapping[str, str]) -> str | Sequence[Line]:
        """Return the preview: help for the config under the cursor, or warnings and the equivalent shell command."""
        field = self.focused
        if isinstance(field, LinesInput):
            help_text = config_help_text(field.text_before_cursor.partition("=")[0].strip(), self._known)
            if help_text:
                return help_text
        command = self._shell_command(values)
        if command is None:
            return ""
        max_length = MAX_COMMAND_LENGTH * (3 if self.app.size.height >= TALL_TERMINAL_ROWS else 1)
        if len(command) > max_length:
            command = f"{command[:max_length]}…"
        snapshot = self._state.newest
        states = BrokerStates.from_snapshot(snapshot)
        if states.up is None:
            return command
        down = {broker.id for broker in snapshot.brokers} - states.up
        warnings = create_warnings(
            self._build_request(values),
            self._defaults,
            states.up,
            is_min_isr_strict=min_isr_strictness(broker.version for broker in snapshot.brokers),
            # In any other mode, it is unknown whether a broker that is down can get replicas.
            fenced=fenced_brokers(snapshot)
            if not down or snapshot.mode in (Mode.KRAFT, Mode.ZOOKEEPER)
            else None,
            cordoned=[broker for broker, found in snapshot.sizes.directories.items() if is_cordoned(found)],
        )
        return (
            *(line(TextRun(f"▲ {safe(warning)}", Tone.WARN)) for warning in warnings),
            line(TextRun(command, Tone.MUTED)),
        )

    def _shell_command(self, values: Mapping[str, str]) -> str | None:
        """Return the shell command that is equivalent to the form, or None if the values are incomplete or invalid."""
        if not values["name"].strip():
            return None
        try:
            spec = self._build_request(values)
        except AdapterError, ValueError:
            return None
        target = ConnectionConfig(typed_words=tuple(self._state.settings.connection_words))
        return safe(format_create_command(spec, target))

    def action_copy_command(self) -> None:
        """Copy the equivalent shell command to the clipboard."""
        command = self._shell_command(self.values())
        if command is not None:
            self.app.copy_to_clipboard(command)
            self.notify("Copied the command.", markup=False)

    async def _submit_topic(self, values: Mapping[str, str]) -> FormOutcome:
        """Create the topic, and return success or the error to show in the form."""
        try:
            spec = self._build_request(values)
            self._quota_notice.start()
            self.outcome = await run_on_feed(self._state.feed, lambda cluster: self._create(cluster, spec))
        # A preliminary request failed. A lost create response is an UnknownOutcomeError.
        except NoResponseError as error:
            return FormOutcome(False, f"Nothing was created: {safe(str(error))}")
        except (AdapterError, ValueError) as error:
            return FormOutcome(False, safe(str(error)))
        self.unconfirmed = spec if self.outcome is None else None
        return FormOutcome(True)

    async def _create(self, cluster: LiveCluster, spec: CreateTopic) -> ChangeOutcome | None:
        """Create the topic and wait for leaders, or return None if it has a harm. This runs on the feed's thread."""
        plan = await cluster.operator.plan(spec)
        if plan.harms and not plan.refusals:
            return None
        return await cluster.operator.apply(plan, report=self._post_progress)

    def _post_progress(self, progress: ChangeProgress) -> None:
        was_waiting = self._quota_notice.is_waiting
        text = self._quota_notice.update(progress)
        if was_waiting or self._quota_notice.is_waiting:
            self.call_later(self._show_message, safe(text), Tone.WARN)

    def action_leave(self) -> None:
        """Give up a wait for the quota, which returns to the form, or else cancel the form."""
        if not self._quota_notice.cancel():
            super().action_leave()


class HarmfulTopicDialog(ChangeDialog):
    """The dialog that confirms the harms of a new topic. Any other topic needs no confirmation."""

    def _describe(self, change: Change) -> tuple[ChangeSubject, Confirmation]:
        assert isinstance(change, CreateTopic)
        return ChangeSubject.topics(change.name), Confirmation(ConfirmKind.NAME, change.name)


def _count_replica_hosts(snapshot: ClusterSnapshot) -> int:
    """Count the brokers for a new topic. Fenced ones count if enough others are up for it to accept writes."""
    up = sum(broker.state is BrokerState.UP for broker in snapshot.brokers)
    return up + len(fenced_brokers(snapshot)) if up >= SAFE_REPLICATION_FACTOR - 1 else up


@frozen
class _InitialValues:
    """The values that prefill the form, with a label for where they come from."""

    origin: str
    partitions: int | None
    replicas: int | None
    overrides: Mapping[str, str]
    default_min_isr: int | None
    why_so_many: str | None = None
    """The explanation of the replication factor, if it does not come from `origin`."""

    @staticmethod
    def choose(
        defaults: TopicDefaults,
        up: int,
        like: SourceTopic | None,
        again: CreateTopic | None,
        brokers: int = 0,
    ) -> _InitialValues:
        """Choose the initial values from a deleted topic, a source topic or the broker defaults.

        A default replication factor of 1 is raised if possible. `up` is how many of the `brokers` can host
        replicas.
        """
        if again is not None:
            shape = (again.partitions, again.replication_factor, again.configs)
            return _InitialValues("previous value", *shape, defaults.min_isr)
        if like is not None:
            topic = like.topic
            counts = topic.replica_counts
            shape = (topic.partition_count, counts.most if counts else None, like.overrides or {})
            return _InitialValues("from the source topic", *shape, defaults.min_isr)
        replicas = min(SAFE_REPLICATION_FACTOR, up)
        if defaults.replication_factor == 1 <= replicas < min(SAFE_REPLICATION_FACTOR, brokers):
            reason = f"only {up} of {brokers} brokers {'is' if up == 1 else 'are'} up"
            return _InitialValues(
                _DEFAULT, defaults.partitions, replicas, {MIN_ISR: "1"}, defaults.min_isr, reason
            )
        if defaults.replication_factor == 1 < replicas:
            settings = {} if replicas - 1 == defaults.min_isr else {MIN_ISR: str(replicas - 1)}
            return _InitialValues(_DEFAULT, defaults.partitions, replicas, settings, defaults.min_isr, _SAFER)
        return _InitialValues(
            _DEFAULT, defaults.partitions, defaults.replication_factor, {}, defaults.min_isr
        )


def _field_specs(
    defaults: TopicDefaults, name: str, initial: _InitialValues, known: tuple[str, ...]
) -> tuple[FieldSpec, ...]:
    """Return the form's fields, prefilled with the topic name and the initial values."""
    other_configs = dict(initial.overrides)
    texts = {name: other_configs.pop(key, "") for name, key in DEDICATED_CONFIG_FIELDS.items()}
    if texts["cleanup"] and texts["cleanup"] not in POLICIES:
        other_configs[DEDICATED_CONFIG_FIELDS["cleanup"]] = texts.pop("cleanup")
    texts["name"] = name
    texts["retention"] = _format_retention(texts["retention"])
    texts["configs"] = "\n".join(
        f"{key}={with_needed_unit(key, Meant(value))}" for key, value in sorted(other_configs.items())
    )
    specs = {field.name: input_spec(field, texts.get(field.name, "")) for field in CREATE_FIELDS}
    specs["configs"] = replace(specs["configs"], suggestions=known)
    retention = (
        _DEFAULT if defaults.retention_ms is None else f"{duration_ms(defaults.retention_ms)} (default)"
    )
    specs["retention"] = replace(specs["retention"], placeholder=retention)
    replicas_origin = initial.why_so_many or initial.origin
    for key, number, origin in (
        ("partitions", initial.partitions, initial.origin),
        ("replication_factor", initial.replicas, replicas_origin),
        ("min_isr", texts["min_isr"] or defaults.min_isr, replicas_origin if texts["min_isr"] else _DEFAULT),
    ):
        if number is None:
            specs[key] = replace(specs[key], hint="empty: broker default (unknown)")
        else:
            specs[key] = replace(specs[key], value=str(number), origin=origin)
    return tuple(replace(spec, **_LAYOUT.get(key, {})) for key, spec in specs.items())


def _format_retention(retention: str) -> str:
    """Format a `retention.ms` value as a duration, or return an empty string if it is not a valid one."""
    if not retention.removeprefix("-").isdigit():
        return ""
    text = duration_ms(int(retention))
    return "" if text == UNKNOWN else text
