"""The form that creates a topic."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar, Final

from textual.binding import Binding, BindingType

from ktui.adapters.changes.admin import Defaults
from ktui.adapters.changes.plan import Outcome
from ktui.adapters.changes.shell import create_line
from ktui.adapters.changes.spec import CreateTopic
from ktui.adapters.changes.topics.create_fields import CREATE_FIELDS, MIN_ISR, OWN_LINES, POLICIES
from ktui.adapters.changes.topics.warnings import create_warnings
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.cluster.min_isr import any_strict
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.frozen import frozen
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.console.asking import on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_form import line_of
from ktui.tui.dialogs.settings_help import about
from ktui.tui.text.formats import UNKNOWN, duration_ms
from ktui.tui.text.sanitise import safe
from ktui.tui.views.topics import new_topic
from ktui.widgets.forms.form import FormOutcome, FormScreen
from ktui.widgets.forms.form_fields import FieldSpec
from ktui.widgets.forms.typed_fields import LinesInput
from ktui.widgets.text.cells import Line, Run, Tone, line

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster


_DEFAULT: Final = "broker default"
_SAFER: Final = "safer than the broker default of 1"
SAFE_COPIES: Final = 3
"""The replication factor that tolerates one broker failing while another is being restarted."""


@frozen
class Model:
    """An existing topic whose settings prefill the form for a new topic."""

    topic: Topic
    overrides: Mapping[str, str] | None = None
    """The topic's config overrides, or None if they could not be read."""


MOST_SHOWN: Final = 120
"""The number of characters of the shell command to preview, about two lines.

The fields need space too, and ctrl+y copies the whole command.
"""
_TALL: Final = 36
"""The terminal height from which three times as much of the command is shown."""


class CreateTopicForm(FormScreen):
    """A form that creates a topic.

    The input is checked while it is typed, and validated by the controller before the topic is created.
    """

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+y", "copy_command", "Copy the command", show=False, priority=True, id="form.copy")
    ]

    def __init__(
        self,
        state: ConsoleState,
        defaults: Defaults,
        *,
        name: str = "",
        like: Model | None = None,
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
        self.outcome: Outcome | None = None
        title = "Create a topic" if like is None else f"Create a topic like {safe(like.topic.name)}"
        title = title if again is None else f"Recreate {safe(again.name)} as an empty topic"
        intro = Run("ctrl+y copies the shell command. ctrl+n completes a config name.", Tone.MUTED)
        if like is not None and like.overrides is None:
            intro = Run("▲ Its configs could not be read, so they are not copied.", Tone.WARN)
        offer = _Offer.of(defaults, _up(state.newest), like, again, len(state.newest.brokers))
        super().__init__(
            title,
            _fields(defaults, name, offer, tuple(self._known)),
            check=lambda values: new_topic.check(values, state.newest),
            submit=self._send_off,
            preview=self._command_and_warnings,
            intro=(line(intro),),
        )

    def _spec(self, values: Mapping[str, str]) -> CreateTopic:
        """Build the topic creation request from the form's values. Raises `ConfigError` or `ValueError` if they
        are invalid.
        """
        return new_topic.spec_of(values, default_min_isr=self._defaults.min_isr)

    def _command_and_warnings(self, values: Mapping[str, str]) -> str | Sequence[Line]:
        """Return the preview: help for the config under the cursor, or any warnings and the equivalent shell command."""
        field = self.focused
        if isinstance(field, LinesInput):
            told = about(field.line_here.partition("=")[0].strip(), self._known)
            if told:
                return told
        command = self._command(values)
        if command is None:
            return ""
        most = MOST_SHOWN * (3 if self.app.size.height >= _TALL else 1)
        if len(command) > most:
            command = f"{command[:most]}…"
        snapshot = self._state.newest
        states = BrokerStates.in_snapshot(snapshot)
        if states.up is None:
            return command
        is_strict = any_strict(broker.version for broker in snapshot.brokers)
        warnings = create_warnings(self._spec(values), self._defaults, states.up, is_strict=is_strict)
        return (
            *(line(Run(f"▲ {safe(each)}", Tone.WARN)) for each in warnings),
            line(Run(command, Tone.MUTED)),
        )

    def _command(self, values: Mapping[str, str]) -> str | None:
        """Return the shell command that is equivalent to the form, or None if the values are incomplete or invalid."""
        if not values["name"].strip():
            return None
        try:
            spec = self._spec(values)
        except (AdapterError, ValueError):
            return None
        own = create_line(spec, ConnectionConfig())
        return safe(f"{own} {shlex.join(self._state.settings.connection_words)}".rstrip())

    def action_copy_command(self) -> None:
        """Copy the equivalent shell command to the clipboard."""
        command = self._command(self.values())
        if command is not None:
            self.app.copy_to_clipboard(command)
            self.notify("Copied the command.", markup=False)

    async def _send_off(self, values: Mapping[str, str]) -> FormOutcome:
        """Create the topic, and return success or the error to show in the form."""
        try:
            spec = self._spec(values)
            self.outcome = await on_feed(self._state.feed, lambda cluster: _create(cluster, spec))
        # A preliminary request failed. A lost create response is an UnknownOutcome.
        except NoResponseError as error:
            return FormOutcome(False, f"Nothing was created: {safe(str(error))}")
        except (AdapterError, ValueError) as error:
            return FormOutcome(False, safe(str(error)))
        return FormOutcome(True)


async def _create(cluster: Cluster, spec: CreateTopic) -> Outcome:
    """Plan, validate and apply the creation of a topic, and wait until every partition has a leader."""
    plan = await cluster.operator.plan(spec)
    if not plan.refusals:
        await cluster.operator.validate(spec)
    return await cluster.operator.apply(plan)


def _up(snapshot: ClusterSnapshot) -> int:
    return sum(broker.state is BrokerState.UP for broker in snapshot.brokers)


@frozen
class _Offer:
    """The values that prefill the form, with a label for where they come from."""

    origin: str
    partitions: int | None
    replicas: int | None
    overrides: Mapping[str, str]
    default_min_isr: int | None
    why_so_many: str | None = None
    """The explanation of the replication factor, if it does not come from `origin`."""

    @staticmethod
    def of(
        defaults: Defaults, up: int, like: Model | None, again: CreateTopic | None, brokers: int = 0
    ) -> _Offer:
        """Choose the initial values from a deleted topic, a source topic or the broker defaults.

        A default replication factor of 1 is raised if possible. `up` is how many of the `brokers` can host
        replicas.
        """
        if again is not None:
            shape = (again.partitions, again.replication_factor, again.configs)
            return _Offer("previous value", *shape, defaults.min_isr)
        if like is not None:
            topic = like.topic
            shape = (topic.partition_count, topic.replication_factor, like.overrides or {})
            return _Offer("from the source topic", *shape, defaults.min_isr)
        copies = min(SAFE_COPIES, up)
        if defaults.replication_factor == 1 <= copies < min(SAFE_COPIES, brokers):
            why = f"only {up} of {brokers} brokers {'is' if up == 1 else 'are'} up"
            return _Offer(_DEFAULT, defaults.partitions, copies, {MIN_ISR: "1"}, defaults.min_isr, why)
        if defaults.replication_factor == 1 < copies:
            settings = {} if copies - 1 == defaults.min_isr else {MIN_ISR: str(copies - 1)}
            return _Offer(_DEFAULT, defaults.partitions, copies, settings, defaults.min_isr, _SAFER)
        return _Offer(_DEFAULT, defaults.partitions, defaults.replication_factor, {}, defaults.min_isr)


def _fields(defaults: Defaults, name: str, offer: _Offer, known: tuple[str, ...]) -> tuple[FieldSpec, ...]:
    """Return the form's fields, prefilled with the topic name and the initial values."""
    more = dict(offer.overrides)
    texts = {name: more.pop(key, "") for name, key in OWN_LINES.items()}
    if texts["cleanup"] and texts["cleanup"] not in POLICIES:
        more[OWN_LINES["cleanup"]] = texts.pop("cleanup")
    texts["name"], texts["retention"] = name, _duration(texts["retention"])
    texts["configs"] = "\n".join(f"{key}={value}" for key, value in sorted(more.items()))
    specs = {field.name: line_of(field, texts.get(field.name, "")) for field in CREATE_FIELDS}
    specs["configs"] = replace(specs["configs"], suggestions=known)
    copies = offer.why_so_many or offer.origin
    for key, number, origin in (
        ("partitions", offer.partitions, offer.origin),
        ("replication_factor", offer.replicas, copies),
        ("min_isr", texts["min_isr"] or defaults.min_isr, copies if texts["min_isr"] else _DEFAULT),
    ):
        if number is None:
            specs[key] = replace(specs[key], hint="leave empty for the broker default (unknown)")
        else:
            specs[key] = replace(specs[key], value=str(number), origin=origin)
    return tuple(specs.values())


def _duration(retention: str) -> str:
    """Format a `retention.ms` value as a duration, or return an empty string if it is not a valid one."""
    if not retention.removeprefix("-").isdigit():
        return ""
    text = duration_ms(int(retention))
    return "" if text == UNKNOWN else text
