"""The form that produces one record through the change executor and reports its partition and offset."""

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from ktui.adapters.changes.change import Confirmation
from ktui.adapters.changes.harms import Harm, HarmKind, harms_to_confirm
from ktui.adapters.changes.operations.produce import HEADERS, KEY, PARTITION, Produce
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.common.schema_file import SchemaFile, find_schema_file
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords
from ktui.frozen import frozen
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_form import input_spec
from ktui.tui.dialogs.change_plan import target_line
from ktui.tui.dialogs.records import new_record
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.form import FormOutcome, FormScreen
from ktui.widgets.forms.form_fields import FieldKind, FieldSpec
from ktui.widgets.text.cells import TextRun, Tone, line
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.records.encoding.topic_encoders import TopicEncoders, load_file_encoders
lazy from ktui.adapters.schemas.plain_records import describe_unencoded, look_up_schemas
lazy from ktui.adapters.schemas.subjects import call_registry


@frozen
class SingleRecord:
    """An asynchronous record stream that yields exactly one record."""

    record: NewRecord
    harms: tuple[Harm, ...] = ()
    """The harms that the user has accepted by sending the record again."""

    async def __aiter__(self) -> AsyncIterator[NewRecords | tuple[Harm, ...] | None]:
        if self.harms:
            yield self.harms
        yield NewRecords.of([self.record])

    async def confirm(self, harms: Sequence[Harm], confirmation: Confirmation) -> str:
        """Return the confirmation of accepted harms. Raises ConfigError to show any other."""
        for harm in harms:
            if harm not in self.harms:
                raise ConfigError(harm.message)
        return confirmation.expected


class _TextKeyError(ConfigError):
    """The record has a text key, but the topic's keys are binary."""


class ProduceForm(FormScreen):
    """A form that produces one record to a topic."""

    def __init__(self, state: ConsoleState, topic: str, *, key: str = "") -> None:
        self._state = state
        self._topic = topic
        self._accepts_plain_text = self._accepts_text_key = False
        self._harms: tuple[Harm, ...] = ()
        self.message = ""
        """The confirmation message with the record's partition and offset, set after a successful send."""
        topic_state = state.newest.topics.get(topic)
        partitions = topic_state.partition_count if topic_state is not None else None
        records_key = state.key("show-records")
        hint = f"To resend a record, select it in Records ({records_key}) and press {state.key('produce')}."
        super().__init__(
            "Produce a record",
            _input_specs(
                key, partitions, self._schema_file(RecordPart.KEY), self._schema_file(RecordPart.VALUE)
            ),
            check=lambda values: new_record.check(values, partitions),
            submit=self._produce_record,
            action="Send",
            intro=(
                target_line(topic, *state.settings.cluster_label),
                line(TextRun("The record is produced with acks=all. This cannot be undone.", Tone.MUTED)),
                line(TextRun(hint, Tone.MUTED)),
            ),
        )

    async def _produce_record(self, values: Mapping[str, str]) -> FormOutcome:
        """Build the record from the form's values and produce it, returning success or the error message."""
        try:
            record = new_record.build_record(values, await self._load_encoders())
            if warning := await self._schema_warning(record):
                return FormOutcome(False, safe(warning))
            change = Produce(self._topic, SingleRecord(record, self._harms), origin="the console")
            if not (self._accepts_text_key or self._schema_file(RecordPart.KEY)):
                change = replace(change, typed_key=record.key)
            await run_on_feed(self._state.feed, lambda cluster: write(cluster, change))
        except (AdapterError, ValueError) as error:
            self._accepts_text_key |= isinstance(error, _TextKeyError)
            return FormOutcome(False, safe(str(error)))
        self.message = new_record.produce_confirmation(self._topic, change.tally)
        return FormOutcome(True)

    async def _schema_warning(self, record: NewRecord) -> str:
        """Return a warning, once, if the topic has a schema that the record lacks."""
        if self._accepts_plain_text or not self._state.settings.schema_registry:
            return ""
        schemas = await run_on_feed(
            self._state.feed, lambda cluster: look_up_schemas(cluster.target, self._topic)
        )
        parts = schemas.unencoded(record)
        if not (parts or schemas.failure):
            return ""
        self._accepts_plain_text = True
        problem = describe_unencoded(self._topic, parts) if parts else schemas.failure
        if parts:
            self._harms = (Harm(HarmKind.WRITE_MALFORMED_RECORDS, problem),)
        return f"{problem} Send again to write it anyway, or use ktui produce --schema-registry."

    def _schema_file(self, part: RecordPart) -> SchemaFile | None:
        """Return the schema file that the profile configures for this topic's keys or values, or None."""
        return find_schema_file(self._state.settings.schema_files, self._topic, part)

    async def _load_encoders(self) -> TopicEncoders | None:
        """Load the topic's encoders from the configured schema files in a thread, or return None if there are
        no files.
        """
        files = self._state.settings.schema_files
        if not files:
            return None

        return await call_registry(partial(load_file_encoders, files, self._topic))


async def write(cluster: LiveCluster, change: Produce) -> None:
    """Plan a produce change and apply it immediately.

    Raises ConfigError, which asks for a partition, if a single record may miss the key that it replaces or deletes.
    """
    record = None
    if isinstance(change.records, SingleRecord):
        record = change.records.record
        has_keys = record.key is not None and record.partition is None
        change = replace(change, has_keys=has_keys, ask=change.records.confirm)
    plan = await cluster.operator.plan(change)
    assert isinstance(plan.change, Produce)
    if plan.change.key_warning and not plan.refusals:
        raise _TextKeyError(f"{plan.change.key_warning} Send again to write it anyway.")
    placement = None if plan.refusals else plan.change.placement
    if record is not None and record.key is not None and placement is not None:
        for harm in harms_to_confirm(placement.check(record)):
            choices = "" if placement.unread is None else f" {placement.usual_partitions(record.key)}"
            raise ConfigError(f"Enter a partition and send again.{choices} {harm.message}")
    await cluster.operator.apply(plan)


def _input_specs(
    key: str, partitions: int | None, key_schema: SchemaFile | None, schema: SchemaFile | None
) -> tuple[FieldSpec, ...]:
    """Return the produce form's inputs: key, value type, value, headers and partition."""
    range_hint = "" if partitions is None else f", 0 to {partitions - 1}"
    encoding_hint = "" if key_schema is None else f"; encoded with {key_schema}"
    return (
        input_spec(KEY, key, f"{KEY.hint}{encoding_hint}"),
        FieldSpec(
            "kind", "Value type", kind=FieldKind.CHOICE, choices=new_record.VALUE_KINDS, value=new_record.TEXT
        ),
        FieldSpec(
            "value",
            "Value",
            kind=FieldKind.LINES,
            hint="" if schema is None else f"JSON, encoded with {schema}",
        ),
        input_spec(HEADERS),
        input_spec(PARTITION, hint=f"{PARTITION.hint}{range_hint}"),
    )
