"""The configuration tab of a topic's page."""

from collections.abc import Sequence

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.tui.actions.selection import Selection
from ktui.tui.text import setting_rows as configuration
from ktui.tui.text.sanitise import safe
from ktui.tui.views.topics.page.tabs.tab import TopicTab, age_note
from ktui.widgets.tables.rows import EMPTY_MODEL, TupleModel
from ktui.widgets.text.cells import Line
lazy from ktui.adapters.changes.topics.configs import ConfigOwner
lazy from ktui.tui.dialogs.config_details import ConfigDetails


class ConfigurationTab(TopicTab):
    """The tab that lists the topic's configs, with its overrides first."""

    NAME = "configuration"
    COLUMNS = configuration.COLUMNS
    CAN_MARK = True

    def draw(self, topic: Topic | None) -> None:
        """Show the configs that match the filter, or the reason why they are unavailable."""
        if topic is None:
            self.table.empty_text = self.missing_topic_message()
            self.table.show(EMPTY_MODEL)
            return
        details = self.context.details.details
        if details is None or details.configs is None:
            self.table.empty_text = self._unavailable_message()
            self.table.show(EMPTY_MODEL)
            return
        self.table.empty_text = self.name_filter.no_match_message
        self.table.show(TupleModel(configuration.config_rows(details.configs, self.name_filter.matches)))

    def _unavailable_message(self) -> str:
        """Return the message that explains why the configs cannot be shown."""
        if self.state.player is not None:
            return "The configuration is not recorded."
        if (error := self.context.details.error) is not None:
            return safe(str(error))
        return "Loading…" if self.context.details.details is None else "The configuration could not be read."

    def offers(self) -> frozenset[str]:
        """Return the name of the command that shows a config's details, if a config is selected."""
        return frozenset() if self.table.cursor_key is None else frozenset({"open"})

    def open_row(self) -> None:
        """Show the details of the config under the cursor."""
        details = self.context.details.details
        for value in (details and details.configs) or ():
            if value.name == self.table.cursor_key:
                self.context.view.app.push_screen(
                    ConfigDetails(self.state, ConfigOwner.topic(self.topic_name), value)
                )

    def chosen(self) -> Selection:
        """Return the topic, the config under the cursor and the marked configs."""
        key = self.table.cursor_key
        return Selection(
            topics=(self.topic_name,),
            setting=key if isinstance(key, str) else None,
            marked_configs=tuple(sorted(map(str, self.marks))),
        )

    def faults(self) -> Sequence[ReadFailure]:
        """Return the failures to read the topic's details."""
        return self.context.details.faults

    def note(self) -> Line:
        """Return the age of the configs if they are stale."""
        return age_note("configuration", self.context.details.age_s())
