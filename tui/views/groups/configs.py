"""The configs tab of a group's screen."""

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.cluster.model import ReadFailure
from ktui.tui.dialogs.config_details import ConfigDetails
from ktui.tui.text.sanitise import safe
from ktui.tui.text.setting_rows import config_rows
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.tabbed_view import TabbedView
from ktui.widgets.tables.rows import TupleModel
lazy from ktui.adapters.live.connect import LiveCluster

_PERIOD_S: Final = 15.0


class GroupConfigs:
    """The configs of the group that a view shows, which are reloaded periodically and after a change."""

    def __init__(self, view: TabbedView, changed: Callable[[], None]) -> None:
        self._view = view
        self._requested = ""
        """The group of the latest request."""
        self._reader: PeriodicReader[tuple[str, Mapping[str, ConfigValue]]] = PeriodicReader(
            view.state, view, changed, self._fetch, period_s=_PERIOD_S
        )

    async def _fetch(self, cluster: LiveCluster) -> tuple[str, Mapping[str, ConfigValue]]:
        group = self._requested
        return group, await read_configs(cluster.operator.admin, ConfigOwner.group(group))

    @property
    def _values(self) -> Mapping[str, ConfigValue]:
        """Return the configs by key, which are empty until they have been loaded for this group."""
        result = self._reader.value
        return result[1] if result is not None and result[0] == self._requested else {}

    def draw(self) -> None:
        """Reload the configs if they are due, and show them in the view's active table."""
        view = self._view
        reader = self._reader
        if view.subject != self._requested:
            reader.cancel()
            reader.invalidate()
            self._requested = view.subject
            reader.value = None
            reader.error = None
        if view.state.player is None:
            reader.refresh_if_due()
        view.table.empty_text = self._empty_text()
        view.table.show(TupleModel(config_rows(self._values.values(), view.name_filter.matches)))

    def _empty_text(self) -> str:
        if self._view.state.player is not None:
            return "Group configs are not recorded."
        if self._values:
            return self._view.name_filter.no_match_message
        error = self._reader.error
        return "Loading…" if error is None else f"Cannot read the configs: {safe(str(error)).rstrip('.')}."

    def faults(self) -> Sequence[ReadFailure]:
        """Return the failure to refresh the configs, if there is one."""
        return self._reader.faults("configs", f"group {self._requested}")

    def show_details(self, key: str) -> None:
        """Open the dialog with a config's documentation and sources."""
        if (value := self._values.get(key)) is not None:
            owner = ConfigOwner.group(self._requested)
            self._view.app.push_screen(ConfigDetails(self._view.state, owner, value))
