"""What every view has: a title line, its content, and the sentences of what could not be read."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from math import isinf
from typing import ClassVar, Final

from textual.app import ComposeResult
from textual.containers import Vertical
from textual.widget import Widget
from textual.worker import Worker, WorkerState

from ktui.adapters.cluster.model import INTERNAL_TOPIC, Fault
from ktui.adapters.groups.view import NOTHING, Wanted
from ktui.adapters.live.picture import ClusterPicture
from ktui.tui.actions.command_kinds import NotUnderstood
from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.page_stack import Place, ScreenName
from ktui.tui.actions.selected import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.faults import SHOWN, fault_lines
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.views.breadcrumbs import breadcrumb_line
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.keys import NOTHING_FIRST, WHILE_FILTERING, KeyEntry
from ktui.tui.views.messages import OffersChanged, TaskFailed
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.output.keys_in_order import KeysInOrder
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cell_width

OF_CONTROLLER: Final = frozenset({"reassignments"})
"""Faults that follow from having no controller."""


class View(Vertical):
    """Shows one thing about the cluster; does nothing while it is not visible."""

    ABOUT: ClassVar[HelpPage]
    FILTER_HINTS: ClassVar[tuple[KeyEntry, ...]] = WHILE_FILTERING
    """What may be typed behind `/`."""
    KEYS: ClassVar[Mapping[str, str]] = NOTHING_FIRST
    """The commands that the last line names first, and what they do here."""
    FAULTS_SHOWN: ClassVar[int] = SHOWN

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(classes="view")
        self.state = state
        self.title_line = StatusLine(classes="title")
        self.fault_panel = LinesPanel(wrap=True, classes="faults")
        self.is_shown = False
        self.places: Sequence[Place] = ()
        """The way here, and what is shown."""
        self._inputs_before = 0
        self._offers: tuple[frozenset[str], Mapping[str, str]] = (frozenset(), self.KEYS)

    def compose(self) -> ComposeResult:
        yield self.title_line
        yield from self.content()
        yield self.fault_panel

    def content(self) -> Sequence[Widget]:
        raise NotImplementedError

    def show_place(self, place: Place) -> None:
        """Become visible with this subject."""
        self._inputs_before = self._inputs
        self.is_shown = True
        self.display = True
        self.update_view()
        self.focus_content()

    def hide(self) -> None:
        self.is_shown = False
        self.display = False

    def focus_content(self) -> None:
        raise NotImplementedError

    def update_view(self) -> None:
        """The picture, the time or the user's choice has changed."""
        self.show_title()
        self.show_faults()
        offers = self.offers(), self.first_keys()
        if offers != self._offers:
            self._offers = offers
            self.post_message(OffersChanged())

    def tick(self) -> None:
        """A second has passed."""
        self.update_view()

    @property
    def picture(self) -> ClusterPicture:
        """What is shown of the cluster."""
        return self.state.picture

    @property
    def _inputs(self) -> int:
        return self.app.inputs if isinstance(self.app, KeysInOrder) else 0

    @property
    def is_untouched(self) -> bool:
        """Whether nothing was pressed or clicked since it was shown: only then the cursor may seek its row."""
        return self._inputs == self._inputs_before

    @property
    def room(self) -> int:
        """Cells across: known also before the view has a size."""
        return self.app.size.width

    def unless_paused(self, text: str) -> str:
        """A text such as `Reading…` waits for an answer, and a console that is paused asks for none."""
        if self.state.is_paused and text.endswith("…"):
            return f"The console is paused. Press {self.state.key('pause')} to resume."
        return text

    # What a view answers

    def title(self) -> Line:
        raise NotImplementedError

    def remarks(self) -> Sequence[Line]:
        """Short remarks at the right of the title."""
        return ()

    def filter_remark(self) -> Line:
        """The filter that hides rows here, or why it cannot be used."""
        return ()

    def offers(self) -> frozenset[str]:
        """The names of the local commands that work here and now."""
        return frozenset()

    def run_command(self, name: str) -> None:
        """One of the commands offered."""

    def looked_at(self) -> Collection[str]:
        """The topics in sight."""
        return ()

    def wanted_groups(self) -> Wanted:
        """The groups that this view shows."""
        return NOTHING

    def first_keys(self) -> Mapping[str, str]:
        """`KEYS`, where they do not depend on what is shown."""
        return self.KEYS

    def topic_here(self) -> str | None:
        """The topic under the cursor or shown."""
        return None

    def select_for(self, command: str) -> None:
        """Select the row that advises this command, if the selected one has no use for it."""

    def leads(self, command: str) -> Place | None:
        """Where a command leads from the row here, if the view knows it better than the kind of that command."""
        return None

    def history_here(self) -> Place | None:
        """Where the history of what is under the cursor or shown stands."""
        topic = self.topic_here()
        return None if topic is None else Place(ScreenName.TOPIC, topic, "history")

    def chosen(self) -> Selection:
        """What a change would be about."""
        topic = self.topic_here()
        return Selection() if topic is None else Selection(topics=(topic,))

    def chosen_for(self, command: str) -> Selection:
        """The same, unless the view aims this command at something other than the cursor."""
        del command
        return self.chosen()

    def pinned(self) -> Collection[str]:
        """Topics whose partitions keep their history, in sight or not: those that are marked here."""
        chosen = self.chosen()
        return chosen.topics or tuple(chosen.partitions) if chosen.is_marked else ()

    def copied_text(self) -> str | None:
        return None

    # The filter

    @property
    def filter_text(self) -> str:
        return ""

    def set_filter(self, text: str) -> None:
        """Show only what matches."""

    def keep_filter(self, text: str) -> None:
        """The screen is left while the filter is being typed."""
        self.set_filter(text)

    def try_filter(self, text: str) -> None:
        """The filter is being typed."""
        self.set_filter(text)

    # Words of one screen

    def run_typed(self, name: str, argument: str) -> str:
        """A command with an argument that only some views know; says what it did. NotUnderstood."""
        screen = "Problems" if name == "put-off" else "Records"
        raise NotUnderstood(f"{BY_NAME[name].spoken} works only on the {screen} screen.")

    def change_pace(self, factor: float) -> str | None:
        """Read less (above 1) or more, and say so; None where that means the whole console."""
        return None

    # The common parts

    def show_title(self) -> None:
        title, filtered = self.title(), self.filter_remark()
        # Beside a long title it would be the first thing to be cut.
        is_right = cell_width(title) + cell_width(filtered) > 2 * self.room // 3
        segments = [StatusSegment(title), StatusSegment(filtered, grow_right=is_right)]
        if filtered and not is_right:
            segments.append(StatusSegment((Run("esc to clear", Tone.MUTED),), rank=2))
        segments.append(StatusSegment(breadcrumb_line(self.places), rank=1, grow_right=True))
        segments += [StatusSegment(remark, grow_right=True) for remark in self.remarks()]
        self.title_line.show(segments)

    def faults(self) -> Sequence[Fault]:
        """What could not be read, except for what follows from a loss that is reported anyway."""
        snapshot = self.state.snapshot
        follows = OF_CONTROLLER if snapshot.has_no_controller else frozenset()
        return [
            fault for fault in snapshot.faults if fault.what not in follows and fault.what != INTERNAL_TOPIC
        ]

    def show_faults(self) -> None:
        lines = fault_lines(self.faults(), self.state.now(), self.FAULTS_SHOWN)
        snapshot = self.state.snapshot
        is_cut_off = snapshot.is_unanswered or snapshot.reaches_other_cluster or not snapshot.brokers_loaded
        error = self.state.feed.last_error() if is_cut_off else None
        self.fault_panel.set_class(error is not None and not snapshot.brokers_loaded, "-unconnected")
        if error:
            lines = ((Run(f"▲ {safe(error)}", Tone.WARN),), (Run(self._outlook(), Tone.MUTED),))
        if self.fault_panel.display != bool(lines):
            self.fault_panel.display = bool(lines)
        if lines != self.fault_panel.lines:
            self.fault_panel.show(lines)

    def _outlook(self) -> str:
        """What is waited for."""
        if self.state.snapshot.reaches_other_cluster and self.state.snapshot.brokers_loaded:
            key = self.state.key("refresh")
            return f"Showing stale data. {key} switches clusters, unless --expect-cluster-id is set."
        wait_s = self.state.feed.login_wait_s()
        if not wait_s:
            return "Retrying automatically."
        now = f"Press {self.state.key('refresh')} to retry now."
        if isinf(wait_s):
            return f"Authentication is not retried automatically, to avoid locking the account. {now}"
        return f"Retrying authentication in {age(wait_s)}. {now}"

    def on_worker_state_changed(self, event: Worker.StateChanged) -> None:
        if event.state is WorkerState.ERROR and event.worker.error is not None:
            self.post_message(TaskFailed(event.worker.error))
