"""Which schemas there are, and what the newest version of one changed. Only rows in sight are asked about."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import ClassVar, Final

from textual import on
from textual.binding import Binding, BindingType

from ktui.adapters.cluster.model import Fault
from ktui.adapters.schemas.book import Met, ShownSubjects, SubjectCache, read_schema_id
from ktui.adapters.schemas.subjects import SchemaSubject, SubjectRegistry, SubjectVersion, topic_of
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.selected import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.kinds.schemas import SubjectHere
from ktui.tui.lists.slices import Steps
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Say
from ktui.tui.views.schemas import rows
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import Line, Run, Tone

TIMEOUT_S: Final = 3.0
NO_REGISTRY: Final = (
    "No Schema Registry is configured. Pass --schema-registry URL, or set schema_registry in the profile."
)
_SLICE: Final = 2_000
_ON_EACH: Final = frozenset({"open", "edit-config", "set-compatibility", "delete", "delete-schema"})


class SchemasView(DetailedTableView):
    ABOUT = HelpPage(
        "Schema Registry subjects, and what changed in each version.",
        (
            ("COMPATIBILITY", "the compatibility level that new versions must meet"),
            ("TOPIC", "topics that match its name or were seen using it"),
            ("+ - ~", "a field that was added, removed or changed"),
        ),
        (
            ("open", "scroll the schema; press again to return to the list"),
            ("tail-here", "show the records of the subject's topic"),
            ("edit-config", "set the compatibility level"),
            ("delete", "delete the subject or one of its versions"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "view",
        "next-tab": "older version",
        "filter": "filter",
        "tail-here": "records",
        "edit-config": "compatibility",
        "create": "new topic",
    }
    COLUMNS = rows.COLUMNS
    KEEPS_DETAILS = True
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape,enter", "leave_schema", "Back to the list", show=False, id="schemas.leave")
    ]

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        settings = state.settings
        self._book: SubjectCache | None = None
        if settings.schema_registry:
            registry = SubjectRegistry(
                settings.schema_registry, TIMEOUT_S, settings.via, settings.registry_trust
            )
            self._book = SubjectCache(registry, self._more_is_known, state.monotonic, state.now)
        self._listed: tuple[object, tuple[str, ...], dict[str, int]] = (None, (), {})
        """For which names and filter, those that match, and where each stands."""
        self._version: SubjectVersion | None = None
        """The one that is shown; None: the newest of the subject under the cursor."""
        self._sought: Met | None = None
        """The schema of a record that one came from, until it is found."""
        self._refreshes = state.refreshes
        self.detail_panel.can_focus = True

    def build(self) -> Steps[RowModel]:
        names = () if self._book is None else self._book.names or ()
        wish = (names, self.name_filter.text)
        if self._listed[0] != wish:
            kept: list[str] = []
            for start in range(0, len(names), _SLICE):
                kept += filter(self.name_filter.matches, names[start : start + _SLICE])
                yield
            self._listed = (wish, tuple(kept), {name: place for place, name in enumerate(kept)})
        return rows.SubjectRows(*self._listed[1:], self._known(), self._topics_of)

    def _known(self) -> Mapping[str, SchemaSubject | None]:
        """None: it could not be read."""
        if self._book is None:
            return {}
        return {**{key: None for key in self._book.problems if isinstance(key, str)}, **self._book.subjects}

    def _topics_of(self, subject: str) -> Sequence[str]:
        """The one that it is named after, then those whose records were written by it; in this cluster."""
        places = {} if self._book is None else self._book.places
        met = (
            topic for (_, topic), found in places.items() if any(each.subject == subject for each in found)
        )
        topics = dict.fromkeys((topic_of(subject) or "", *met))
        return [topic for topic in topics if self.state.snapshot.topics.get(topic) is not None]

    def show_model(self, model: RowModel) -> None:
        super().show_model(model)
        self._go_to_sought()
        self._ask_for_what_is_seen()

    def update_view(self) -> None:
        super().update_view()
        self._ask_for_what_is_seen()

    @on(BigTable.Highlighted)
    def _looks_elsewhere(self) -> None:
        if self._version is not None and self._version.subject != self._selected:
            self._version = None
        self.detail_panel.scroll_to(y=0, animate=False)
        self._ask_for_what_is_seen()

    def _ask_for_what_is_seen(self) -> None:
        if self._book is None or not self.is_shown or self.state.is_paused:
            return
        if self._refreshes != self.state.refreshes:
            self._refreshes = self.state.refreshes
            self._book.make_stale()
        model = self.table.model
        names = model.names if isinstance(model, rows.SubjectRows) else ()
        seen = self.table.visible_rows
        number = None if self._version is None else self._version.number
        met = tuple(self.state.schemas_met)
        self._book.look_at(ShownSubjects(names[seen.start : seen.stop], self._selected, number, met))

    def _more_is_known(self) -> None:
        if self.is_shown:
            self.update_view()
            self._tell()

    @property
    def _selected(self) -> str | None:
        key = self.table.cursor_key
        return key if isinstance(key, str) else None

    def details(self) -> Steps[Sequence[Line]]:
        yield from ()
        book, selected = self._book, self._selected
        if book is None or selected is None:
            return ()
        width = self.size.width - 1  # beside the bar for scrolling
        wanted = book.page_wanted()
        page = None if wanted is None else book.pages.get(wanted)
        if page is not None:
            return rows.page_lines(page, width)
        return rows.waiting_lines(selected, book.problems.get(wanted or selected), width)

    # The schema by which a record was written

    def show_place(self, place: Place) -> None:
        self._sought = None if place.aspect is None else (read_schema_id(place.aspect), str(place.subject))
        if self._sought is not None:
            self.set_filter("")
            self.state.schemas_met.add(self._sought)
        elif place.subject is not None:
            self.set_filter(str(place.subject))
        super().show_place(place)

    def _go_to_sought(self) -> None:
        """To where it stands, as soon as that is known: for choice in the subject of the record's topic."""
        sought, book = self._sought, self._book
        if sought is None or book is None or book.names is None:
            return
        schema, topic = sought
        places = book.places.get(sought)
        if not places:
            if places is not None or sought in book.problems:
                self._sought = None
                self.state.schemas_met.discard(sought)
                why = book.problems.get(sought, "it no longer belongs to any subject")
                self.post_message(Say(f"Schema {schema} was not found: {safe(why)}."))
            return
        found = next((place for place in places if topic_of(place.subject) == topic), places[0])
        if self.table.move_to_key(found.subject):
            self._version, self._sought = found, None

    # The schema below the table is entered, to scroll, and left again

    @on(BigTable.Selected)
    def _read_schema(self, event: BigTable.Selected) -> None:
        event.stop()
        self.detail_panel.focus()

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        return self.detail_panel.has_focus if action == "leave_schema" else True

    def action_leave_schema(self) -> None:
        self.table.focus()

    # What is said around it

    def offers(self) -> frozenset[str]:
        if self._selected is None:
            return super().offers()
        return super().offers() | _ON_EACH | ({"next-tab"} if len(self._numbers()) > 1 else set())

    def run_command(self, name: str) -> None:
        if name == "next-tab" and self._selected is not None:
            numbers = self._numbers()
            here = numbers[-1] if self._version is None else self._version.number
            before = max((number for number in numbers if number < here), default=numbers[-1])
            self._version = SubjectVersion(self._selected, before)
            self._ask_for_what_is_seen()
            self._tell()
        else:
            super().run_command(name)

    def _numbers(self) -> Sequence[int]:
        """The versions of the subject under the cursor."""
        subject = None if self._book is None else self._book.subjects.get(self._selected or "")
        return () if subject is None else subject.versions

    def chosen(self) -> Selection:
        thing = None if self._selected is None else SubjectHere(self._selected)
        return replace(super().chosen(), thing=thing)

    def topic_here(self) -> str | None:
        topics = () if self._selected is None else self._topics_of(self._selected)
        return topics[0] if topics else None

    def title(self) -> Line:
        name = Run("Schemas", Tone.TITLE)
        if self._book is None or self._book.names is None:
            return (name,)
        return (
            name,
            Run(f"  {number(self.table.model.count)} of {number(len(self._book.names))}", Tone.MUTED),
        )

    def faults(self) -> Sequence[Fault]:
        """Without any name the empty place says why."""
        book = self._book
        if book is None or book.error is None or book.names is None:
            return super().faults()
        return (*super().faults(), Fault("schemas", "registry", book.error, book.failing_since))

    def empty_text(self, model: RowModel) -> str:
        if self._book is None:
            return NO_REGISTRY
        if self._book.names is None:
            why = self._book.error
            return "Loading subjects…" if why is None else f"Schemas could not be read: {safe(why)}."
        return super().empty_text(model) if self._book.names else "The registry has no subjects."
