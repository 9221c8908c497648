"""The tab of a broker's page that shows its configs, their sources and its log directories."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Final

from textual import on
from textual.widget import Widget

from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.config_details import ConfigDetails
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers import settings_rows as broker_settings
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.page_tab import PageTabView
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.table_view import TableView
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster

PERIOD_S: Final = 15.0
type BrokerConfigs = tuple[int, Mapping[str, ConfigValue]]
"""A broker ID and that broker's configs by name."""


class BrokerSettingsView(PageTabView, TableView):
    """A table of one broker's configs, reloaded periodically while visible and immediately after a change."""

    ABOUT = HelpPage(
        "The configs and log directories of one broker.",
        (
            ("SOURCE", "a dynamic override, server.properties or the default"),
            ("UPDATE", "whether a change is dynamic or requires a restart"),
        ),
        (
            ("open", "show a config's description and sources"),
            ("edit-config", "edit a dynamic config, or reset several marked ones"),
        ),
    )
    COLUMNS = broker_settings.COLUMNS
    CAN_MARK = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._directories = LinesPanel(classes="footnote")
        self._broker = -1
        self._reader: PeriodicReader[BrokerConfigs] = PeriodicReader(
            state, self, self._handle_result, self._fetch_configs, period_s=PERIOD_S
        )

    def content(self) -> Sequence[Widget]:
        return (self.table, self._directories)

    def show_location(self, place: Location) -> None:
        """Show the configs of the location's broker and reload them."""
        if isinstance(place.subject, int) and place.subject != self._broker:
            self._broker = place.subject
            self._reader.error = None
            self.marks = frozenset()
        self._reader.invalidate()
        super().show_location(place)

    def update_view(self) -> None:
        """Reload the configs if they are due, and refresh the log directory lines and the table."""
        self._reader.refresh_if_due()
        lines = broker_settings.directory_lines(self.state.snapshot, self._broker)
        self._directories.display = bool(lines)
        self._directories.show(lines)
        super().update_view()

    async def _fetch_configs(self, cluster: LiveCluster) -> BrokerConfigs:
        """Fetch the current broker's configs, and return them with its ID."""
        broker = self._broker
        return broker, await read_configs(cluster.operator.admin, ConfigOwner.broker(broker))

    def _handle_result(self) -> None:
        """Refresh the view after a config request has finished, if the view is visible."""
        if self.is_shown:
            super().update_view()

    @property
    def _configs(self) -> Mapping[str, ConfigValue] | None:
        """Return the current broker's configs, or None until they have been loaded for this broker."""
        result = self._reader.value
        return result[1] if result is not None and result[0] == self._broker else None

    def build(self) -> Steps[RowModel]:
        """Build a row for each config that matches the filter."""
        yield from ()
        values = () if self._configs is None else self._configs.values()
        return TupleModel(broker_settings.rows(values, self.name_filter.matches))

    def title(self) -> Line:
        name = TextRun(f"Broker {self._broker} configs", Tone.TITLE)
        if self._configs is None:
            return (name, TextRun("  not loaded", Tone.MUTED))
        changed = sum(value.source in broker_settings.DYNAMIC_SOURCES for value in self._configs.values())
        return (
            name,
            TextRun(f"  {counted(len(self._configs), 'config')}, {changed} set dynamically", Tone.MUTED),
        )

    def faults(self) -> Sequence[ReadFailure]:
        """Return the cluster's read failures, plus any failure to refresh the configs."""
        return (*super().faults(), *self._reader.faults("configs", f"broker {self._broker}"))

    def empty_text(self, model: RowModel) -> str:
        if self._configs is None:
            error = self._reader.error
            return (
                "Loading…" if error is None else f"Cannot read the configs: {safe(str(error)).rstrip('.')}."
            )
        return self.name_filter.no_match_message

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() | (set() if self.table.cursor_key is None else {"open"})

    def _row_subject(self, key: Hashable) -> Subject:
        return NO_SUBJECT.within(Kind.BROKER, self._broker)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        """Show the details of the selected config."""
        event.stop()
        if (value := (self._configs or {}).get(str(event.key))) is not None:
            self.app.push_screen(ConfigDetails(self.state, ConfigOwner.broker(self._broker), value))

    def current_selection(self) -> Selection:
        """Return the broker, the config under the cursor and the marked configs."""
        key = self.table.cursor_key
        return Selection(
            resource=SelectedBroker(self._broker),
            setting=key if isinstance(key, str) else None,
            marked_configs=tuple(sorted(map(str, self.effective_marks))),
        )
