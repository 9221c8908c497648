"""The rows of the subject table, and the lines that show the selected schema below it."""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.common.formats import counted
from ktui.adapters.records.decoding.registry_client import PROTOBUF
from ktui.adapters.schemas.difference import FieldChange
from ktui.adapters.schemas.subject_cache import SchemaVersionDetails
from ktui.adapters.schemas.subjects import SchemaSubject, format_ranges
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.cells.values import text_cell
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.records.tail.json_colours import highlight_json
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

MAX_SCHEMA_LINES: Final = 1_000
"""The maximum number of schema lines to display. `ktui schema show` prints them all."""
_INDENT: Final = TextRun("   ")
_TONES: Final = {"+": Tone.GOOD, "-": Tone.BAD, "~": Tone.WARN}
_WAITING: Final = TextRun("…", Tone.MUTED)
_UNKNOWN: Final = TextRun("?", Tone.MUTED)


class _Context(NamedTuple):
    known: Mapping[str, SchemaSubject | None]
    topics_of: Callable[[str], Sequence[str]]


def _once_loaded(cell: Callable[[SchemaSubject], TextRun]) -> Callable[[str, _Context], TextRun]:
    """Wrap a cell of a subject's details, so that it is a placeholder while they are loading or if that failed."""

    def cell_or_placeholder(name: str, context: _Context) -> TextRun:
        if (subject := context.known.get(name)) is not None:
            return cell(subject)
        return _UNKNOWN if name in context.known else _WAITING

    return cell_or_placeholder


TABLE: Final[Columns[str, _Context]] = Columns(
    Column(
        ColumnSpec("subject", "SUBJECT", 36, grow=True, min_width=20, holds_names=True),
        lambda name, _: text_cell(name),
    ),
    Column(
        ColumnSpec("type", "TYPE", 8),
        _once_loaded(lambda subject: TextRun(safe(subject.newest.kind), Tone.MUTED)),
    ),
    Column(
        ColumnSpec("versions", "VERSIONS", 10, yields_to_names=True),
        _once_loaded(lambda subject: TextRun(format_ranges(subject.versions))),
    ),
    Column(
        ColumnSpec("rule", "COMPATIBILITY", 19, min_width=13),
        _once_loaded(lambda subject: _UNKNOWN if subject.rule is None else TextRun(safe(subject.rule))),
        help="the compatibility level that new versions must meet",
    ),
    Column(
        ColumnSpec("topic", "TOPIC", 24, grow=True, min_width=12, rank=1, holds_names=True),
        lambda name, context: TextRun(", ".join(context.topics_of(name))),
        help="topics that match the subject's name or use its schemas",
    ),
)


class SubjectRows(NamedRows):
    """A table model with one row per subject name.

    `known` holds the details that were loaded when the model was built. A value of None means that loading
    failed.
    """

    def __init__(
        self,
        names: Sequence[str],
        index: Mapping[str, int],
        known: Mapping[str, SchemaSubject | None],
        topics_of: Callable[[str], Sequence[str]],
    ) -> None:
        self.names = names
        self._index = index
        self._context = _Context(known, topics_of)

    @property
    def count(self) -> int:
        return len(self.names)

    def row(self, index: int) -> Row:
        name = self.names[index]
        return Row(name, TABLE.cells(name, self._context))

    def column_names(self, key: str) -> NameParts:
        # A subject is usually named after its topic, so topics differ where their subjects do.
        if key == "topic":
            return [[name.removesuffix("-value").removesuffix("-key") for name in self.names]]
        return [self.names] if key == "subject" else ()

    def index_of(self, key: Hashable) -> int | None:
        return self._index.get(str(key))


def placeholder_lines(name: str, problem: str | None, width: int) -> Sequence[Line]:
    """Return the lines to show while a schema is loading, or after loading failed with `problem`."""
    message = "Loading…" if problem is None else f"Cannot load the schema: {problem}"
    return (heading((TextRun(safe(name), Tone.TITLE),), width), (_INDENT, TextRun(safe(message), Tone.MUTED)))


def schema_version_lines(page: SchemaVersionDetails, width: int) -> Sequence[Line]:
    """Return the lines that show a schema version: its changes, its references and its text."""
    version = page.version
    version_text = f"  version {version.number}" + ("" if version.id is None else f", schema {version.id}")
    links = (
        *(f"references {use.name}: version {use.version} of {use.subject}" for use in version.uses),
        *(f"referenced by {user}" for user in page.users),
    )
    return (
        heading((TextRun(safe(version.subject), Tone.TITLE), TextRun(version_text, Tone.MUTED)), width),
        *_field_change_lines(page),
        *((_INDENT, TextRun(safe(link), Tone.MUTED)) for link in links),
        *_schema_text_lines(page.text, is_json=version.kind != PROTOBUF),
    )


def _field_change_lines(page: SchemaVersionDetails) -> Iterator[Line]:
    """Yield lines that list the field changes since the previous version, if they are known."""
    if page.changes is None:
        return
    label = "Changes" if page.changes else "No field changes"
    yield (_INDENT, TextRun(f"{label} since version {page.before}", Tone.MUTED))
    yield from ((_INDENT, _format_field_change(change)) for change in page.changes)
    yield ()


def _format_field_change(change: FieldChange) -> TextRun:
    """Format a field change, coloured by whether the field was added, removed or changed."""
    text = str(change)
    return TextRun(safe(text), _TONES[text[0]])


def _schema_text_lines(text: str, *, is_json: bool) -> Iterator[Line]:
    """Yield the indented lines of a schema, truncated if it is long and highlighted if it is JSON."""
    lines = text.splitlines()
    for line in lines[:MAX_SCHEMA_LINES]:
        yield (_INDENT, *(highlight_json(line) if is_json else (TextRun(safe(line)),)))
    if len(lines) > MAX_SCHEMA_LINES:
        yield (_INDENT, TextRun(f"and {counted(len(lines) - MAX_SCHEMA_LINES, 'more line')}", Tone.MUTED))
