"""The view of the Schemas screen. Details are requested only for the visible subjects."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import ClassVar, Final

from textual import on
from textual.binding import Binding, BindingType

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.steps import Steps
from ktui.adapters.schemas.subject_cache import SchemaUsage, ShownSubjects, SubjectCache, parse_schema_id
from ktui.adapters.schemas.subjects import SchemaSubject, SubjectRegistry, SubjectVersion, subject_topic
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.schemas import SelectedSubject
from ktui.tui.subject import NO_SUBJECT, Kind, Ref, Subject
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import ShowNotification
from ktui.tui.views.schemas import rows
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import Line, TextRun, Tone

TIMEOUT_S: Final = 3.0
NO_REGISTRY: Final = (
    "No Schema Registry is configured. Pass --schema-registry URL, or set schema_registry in the profile."
)
_BATCH_SIZE: Final = 2_000
_SUBJECT_COMMANDS: Final = frozenset({"open", "edit-config", "compatibility", "delete", "delete-schema"})


class SchemasView(DetailedTableView):
    """The Schemas screen, which lists registry subjects and shows the selected schema with its latest changes."""

    ABOUT = HelpPage(
        "Schema Registry subjects and the changes in each version.",
        (
            *rows.TABLE.legend(),
            ("+ - ~", "a field that was added, removed or changed"),
        ),
        (
            ("open", "scroll the schema; press again to return to the list"),
            ("show-records", "show the records of the subject's topic"),
            ("edit-config", "set the compatibility level"),
            ("delete", "delete the subject or one of its versions"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "view",
        "next-tab": "older version",
        "filter": "filter",
        "show-records": "records",
        "edit-config": "compatibility",
        "create": "new topic",
    }
    COLUMNS = rows.TABLE.specs()
    KEEPS_DETAILS = True
    CAN_MARK = True
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape,enter", "leave_schema", "Back to the list", show=False, id="schemas.leave")
    ]
    _ROWS = Kind.SCHEMA
    _SEARCHED = "subject names"

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        settings = state.settings
        self._cache: SubjectCache | None = None
        if settings.schema_registry:
            registry = SubjectRegistry(
                settings.schema_registry, TIMEOUT_S, settings.via, settings.registry_trust
            )
            self._cache = SubjectCache(registry, self._cache_updated, state.monotonic, state.now)
        self._filtered: tuple[object, tuple[str, ...], dict[str, int]] = (None, (), {})
        """The cached filter result: its input (names and filter text), the matching names, and the row of each."""
        self._version: SubjectVersion | None = None
        """The displayed version, or None for the latest version of the subject under the cursor."""
        self._pending_schema: SchemaUsage | None = None
        """The schema of the record that the user navigated from, until its subject is found."""
        self._refreshes = state.refreshes
        self.detail_panel.can_focus = True

    def build(self) -> Steps[RowModel]:
        """Incrementally filter the subject names and return the table model."""
        names = () if self._cache is None else self._cache.names or ()
        cache_key = (names, self.name_filter.text)
        if self._filtered[0] != cache_key:
            matching: list[str] = []
            for start in range(0, len(names), _BATCH_SIZE):
                matching += filter(self._matches_name, names[start : start + _BATCH_SIZE])
                yield
            self._filtered = (
                cache_key,
                tuple(matching),
                {name: index for index, name in enumerate(matching)},
            )
        return rows.SubjectRows(*self._filtered[1:], self._loaded_subjects(), self._topics_for_subject)

    def _loaded_subjects(self) -> Mapping[str, SchemaSubject | None]:
        """Return the loaded subjects by name, with None for those that failed to load."""
        if self._cache is None:
            return {}
        return {**{key: None for key in self._cache.problems if isinstance(key, str)}, **self._cache.subjects}

    def _topics_for_subject(self, subject: str) -> Sequence[str]:
        """Return the topics in this cluster that use a subject.

        The topic that the subject is named after comes first, then those whose records were seen using it.
        """
        versions_by_schema = {} if self._cache is None else self._cache.places
        seen_in = (
            topic
            for (_, topic), versions in versions_by_schema.items()
            if any(version.subject == subject for version in versions)
        )
        topics = dict.fromkeys((subject_topic(subject) or "", *seen_in))
        return [topic for topic in topics if self.state.snapshot.topics.get(topic) is not None]

    def show_model(self, model: RowModel) -> None:
        super().show_model(model)
        self._select_pending_schema()
        self._load_visible_subjects()

    def update_view(self) -> None:
        super().update_view()
        self._load_visible_subjects()

    @on(BigTable.Highlighted)
    def _subject_highlighted(self) -> None:
        """Reset the displayed version and the scroll position, and load the details of the highlighted subject."""
        if self._version is not None and self._version.subject != self._selected_subject:
            self._version = None
        self.detail_panel.scroll_to(y=0, animate=False)
        self._load_visible_subjects()

    def _load_visible_subjects(self) -> None:
        """Request the details of the visible subjects and the selected version, unless the view is hidden or paused."""
        if self._cache is None or not self.is_shown or self.state.is_paused:
            return
        if self._refreshes != self.state.refreshes:
            self._refreshes = self.state.refreshes
            self._cache.invalidate()
        model = self.table.model
        names = model.names if isinstance(model, rows.SubjectRows) else ()
        visible = tuple(names[index] for index in self.table.visible_rows)
        number = None if self._version is None else self._version.number
        seen_schemas = tuple(self.state.schemas_met)
        self._cache.set_visible(ShownSubjects(visible, self._selected_subject, number, seen_schemas))

    def _cache_updated(self) -> None:
        """Redraw the table and the details after the cache has loaded new data."""
        if self.is_shown:
            self.update_view()
            self._refresh_details()

    @property
    def _selected_subject(self) -> str | None:
        key = self.table.cursor_key
        return key if isinstance(key, str) else None

    def details(self) -> Steps[Sequence[Line]]:
        """Return the lines that show the selected schema version, or a placeholder until it has loaded."""
        yield from ()
        cache = self._cache
        selected = self._selected_subject
        if cache is None or selected is None:
            return ()
        width = self.size.width - 1  # Leave one column for the scrollbar.
        wanted = cache.selected_version()
        page = None if wanted is None else cache.pages.get(wanted)
        if page is not None:
            return rows.schema_version_lines(page, width)
        return rows.placeholder_lines(selected, cache.problems.get(wanted or selected), width)

    # Navigating from a record to its schema

    def show_location(self, place: Location) -> None:
        """Show the screen, and either jump to the schema ID in `place` or filter by its subject."""
        self._pending_schema = (
            None if place.aspect is None else (parse_schema_id(place.aspect), str(place.subject))
        )
        if self._pending_schema is not None:
            self.set_filter("")
            self.state.schemas_met.add(self._pending_schema)
        elif place.subject is not None:
            self.set_filter(str(place.subject))
        super().show_location(place)

    def _select_pending_schema(self) -> None:
        """Move the cursor to the requested schema once its subject is known, or report that it was not found.

        If several subjects contain the schema, prefer the one that is named after the record's topic.
        """
        pending = self._pending_schema
        cache = self._cache
        if pending is None or cache is None or cache.names is None:
            return
        schema, topic = pending
        versions = cache.places.get(pending)
        if not versions:
            if versions is not None or pending in cache.problems:
                self._pending_schema = None
                self.state.schemas_met.discard(pending)
                reason = cache.problems.get(pending, "it no longer belongs to any subject")
                self.post_message(ShowNotification(f"Schema {schema} was not found: {safe(reason)}."))
            return
        found = next(
            (version for version in versions if subject_topic(version.subject) == topic), versions[0]
        )
        if self.table.move_to_key(found.subject):
            self._version = found
            self._pending_schema = None

    # Moving the focus to the schema for scrolling, and back to the table

    @on(BigTable.Selected)
    def _focus_schema(self, event: BigTable.Selected) -> None:
        """Focus the schema panel so that it can be scrolled."""
        event.stop()
        self.detail_panel.focus()

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        return self.detail_panel.has_focus if action == "leave_schema" else True

    def action_leave_schema(self) -> None:
        """Return the focus to the subject table."""
        self.table.focus()

    # Commands, title and messages

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the available commands, including those for the selected subject."""
        if self._selected_subject is None:
            return super().offered_commands()
        return (
            super().offered_commands()
            | _SUBJECT_COMMANDS
            | ({"next-tab"} if len(self._version_numbers()) > 1 else set())
        )

    def run_command(self, name: str) -> None:
        """Run a command. `next-tab` shows the next older version, and wraps around to the latest."""
        if name == "next-tab" and self._selected_subject is not None:
            numbers = self._version_numbers()
            current = numbers[-1] if self._version is None else self._version.number
            previous = max((number for number in numbers if number < current), default=numbers[-1])
            self._version = SubjectVersion(self._selected_subject, previous)
            self._load_visible_subjects()
            self._refresh_details()
        else:
            super().run_command(name)

    def _version_numbers(self) -> Sequence[int]:
        """Return the version numbers of the subject under the cursor."""
        subject = None if self._cache is None else self._cache.subjects.get(self._selected_subject or "")
        return () if subject is None else subject.versions

    def resource_for(self, key: Hashable) -> SelectedSubject | None:
        """Return the subject with this name."""
        return SelectedSubject(key) if isinstance(key, str) else None

    def current_selection(self) -> Selection:
        """Return the subject under the cursor and its topic."""
        return replace(super().current_selection(), resource=self.resource_for(self.table.cursor_key))

    def _row_subject(self, key: Hashable) -> Subject:
        if not isinstance(key, str):
            return NO_SUBJECT
        topics = tuple(Ref(Kind.TOPIC, topic) for topic in self._topics_for_subject(key))
        return Subject(Ref(Kind.SCHEMA, key), topics, text=(key,))

    def title(self) -> Line:
        name = TextRun("Schemas", Tone.TITLE)
        if self._cache is None or self._cache.names is None:
            return (name,)
        return (
            name,
            TextRun(
                f"  {number(self.table.listed_rows.count)} of {number(len(self._cache.names))}", Tone.MUTED
            ),
        )

    def faults(self) -> Sequence[ReadFailure]:
        """Return the read failures to display, including a failure to refresh the subject list.

        If the list never loaded, the empty table shows the error instead.
        """
        cache = self._cache
        if cache is None or cache.error is None or cache.names is None:
            return super().faults()
        return (*super().faults(), ReadFailure("schemas", "registry", cache.error, cache.failing_since))

    def empty_text(self, model: RowModel) -> str:
        if self._cache is None:
            return NO_REGISTRY
        if self._cache.names is None:
            reason = self._cache.error
            return "Loading subjects…" if reason is None else f"Schemas could not be read: {safe(reason)}."
        return super().empty_text(model) if self._cache.names else "The registry has no subjects."
