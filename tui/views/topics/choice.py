"""Which topic to read: the busiest first."""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar

from textual import on

from ktui.adapters.cluster.topics import TopicMap
from ktui.tui.actions.page_stack import Place, ScreenName
from ktui.tui.cells.rates import RATE
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import counted, number
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.messages import Go
from ktui.tui.views.topics.view import TopicsView
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import Line, Run, Tone


class TopicChoice(TopicsView):
    ABOUT = HelpPage(
        "Which topic shall be read?",
        (("MSG/S", "records a second, the mean of half a minute: the busiest come first"),),
        (("open", "its records, live"), ("filter", "by name"), ("internal", "those of Kafka itself too")),
    )

    KEYS: ClassVar[Mapping[str, str]] = {
        "open": "read",
        "filter": "filter",
        "sort": "sort",
        "internal": "internal",
    }

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._is_by_rate = False
        """Whether an order was shown that knew the rates."""

    def first_order(self, topics: TopicMap) -> str:
        """Also where not all can be shown: whoever reads a quiet one knows its name."""
        return RATE

    def title(self) -> Line:
        topics = self.state.snapshot.topics
        if not self.state.snapshot.is_loaded:
            return super().title()
        shown = number(self.table.model.count)
        return (
            Run("Read which topic?", Tone.TITLE),
            Run(f"  {shown} of {counted(len(topics), 'topic')}", Tone.MUTED),
        )

    def show_model(self, model: RowModel) -> None:
        """The cursor seeks the busiest topic when that is known, unless somebody has begun to choose."""
        seeks = self.table.cursor_index <= 0 and not self._is_by_rate and self.is_untouched
        super().show_model(model)
        if seeks:
            self.table.move_to_index(0)
        self._is_by_rate = bool(self._ordered_by[0].busiest(1))

    def offers(self) -> frozenset[str]:
        return super().offers() & {"open", "filter", "sort", "reverse", "internal", "copy"}

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        event.stop()
        event.prevent_default()
        self.post_message(Go(Place(ScreenName.TAIL, str(event.key))))
