"""May a broker or controller be stopped now, and who goes next in a round of restarts."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import ClassVar, Final

from textual import on
from textual.widget import Widget

from ktui.adapters.cluster.model import ClusterSnapshot, Fault
from ktui.adapters.problems.model import Problem
from ktui.adapters.stopping.judge import node_ids
from ktui.adapters.stopping.model import ReasonKind, Verdict
from ktui.adapters.stopping.round import Advice, Round, Stage
from ktui.adapters.stopping.watched import nodes_of, unexplained
from ktui.tui.actions.page_stack import Place, ScreenName
from ktui.tui.actions.selected import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.kinds.brokers import BrokerHere
from ktui.tui.lists.slices import Steps
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import DetailedTableView
from ktui.tui.views.help_page import HelpPage
from ktui.tui.views.may_stop import details, rows
from ktui.tui.views.may_stop.looks import Looked, Looks
from ktui.tui.views.may_stop.round_lines import round_lines
from ktui.tui.views.messages import Go, Say
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel, TupleModel
from ktui.widgets.text.cells import Line, Run, Tone

FOLLOW_S: Final = 1.0
"""Between two looks at who is up, also while another screen is shown."""


class MayStopView(DetailedTableView):
    """Follows the round also while another screen is shown, once it was opened."""

    ABOUT = HelpPage(
        "Check whether a node is safe to stop, and follow a rolling restart.",
        (
            ("SAFE?", "yes, but: unavoidable impact; wait: see Rolling restart"),
            ("OFFLINE", "partitions that could not be read or written"),
            ("UNDER MIN ISR", "would reject acks=all writes and serve no new records"),
            ("AT MIN ISR", "would be unwritable or offline after one more failure"),
            ("RESTART", "each node's progress in the rolling restart"),
        ),
        (
            ("mark", "mark several nodes to check them together"),
            ("put-off", "skip a node, or queue it for another restart"),
            ("tell-me", "ring the bell when the next node is safe to stop"),
        ),
    )
    KEYS: ClassVar[Mapping[str, str]] = {
        "elect": "elect leaders",
        "move": "add replica",
        "tell-me": "notify",
        "put-off": "skip",
        "mark": "mark",
        "open": "partitions",
    }
    COLUMNS = rows.COLUMNS
    HAS_FILTER = False
    CAN_MARK = True
    KEEPS_DETAILS = True

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._round = Round()
        self._round_of_rows = self._round
        """Rows are made a little later than a round, and the lines below them must say the same."""
        self._round_panel = LinesPanel(classes="round")
        self._is_told = False
        """Whether to ring when the next may go."""
        self._has_waited = False
        self._seeks: int | None = None
        self._looks = Looks(state, self, self._took)

    def content(self) -> Sequence[Widget]:
        """What to do next stands high up, where no message covers it."""
        return (self.table, self._round_panel, self.detail_panel)

    def on_mount(self) -> None:
        self.set_interval(FOLLOW_S, self._follow_unseen)

    # The round

    def _took(self) -> None:
        looked = self._looks.value
        if looked is not None:
            self._follow(looked.snapshot, looked)
        if self.is_shown:
            super().update_view()
            self._show_round()

    def _follow_unseen(self) -> None:
        """Who goes and comes back is seen all the same; to say who is next takes a look."""
        if self._is_told:
            self._looks.keep_fresh()
        elif not self.is_shown:
            self._follow(self.state.newest, None)

    def _follow(self, snapshot: ClusterSnapshot, looked: Looked | None) -> None:
        if not snapshot.is_loaded:
            return
        sure = looked.verdicts.each if looked is not None and looked.is_sure else None
        seen = list(nodes_of(snapshot, sure, None if looked is None else looked.leaders_away))
        restarting = {turn.node.id for turn in self._round.waits_for}
        restarting |= {node.id for node in seen if not node.is_up}
        problems = (one for one in self.state.problems.wrong if not _is_older(one, self._round.began_at))
        wrong = set(unexplained(problems, snapshot, restarting))
        self._round = self._round.after(seen, wrong, self.state.now())
        if self._round.advice is Advice.WAIT:
            self._has_waited = True
        elif self._has_waited and self._round.advice in (Advice.STOP, Advice.DONE):
            self._has_waited = False
            if self._is_told:
                self.app.bell()

    # What is shown

    def show_place(self, place: Place) -> None:
        subject = place.subject
        if isinstance(subject, str):
            nodes, unknown = named(subject, self.state.newest)
            if unknown:
                self.post_message(Say(f"No broker, controller or rack is named {safe(unknown[0])}."))
                nodes = set()
            self.marks = frozenset(nodes)
            self._seeks = min(nodes, default=None)
        else:
            self._seeks = subject
        self._round = replace(self._round, asked_about=self._seeks)
        self._looks.begin()
        self._looks.mark(self._marked)
        super().show_place(place)

    def update_view(self) -> None:
        if self.is_shown:
            self._looks.keep_fresh()
        super().update_view()
        self._show_round()

    def _show_round(self) -> None:
        keys = {name: self.state.key(name) for name in ("elect", "put-off", "problems")}
        problems = self.state.problems.by_key
        looked, following = self._looks.value, self._round_of_rows.next
        verdict = None if looked is None or following is None else looked.verdicts.each.of(following.node.id)
        harm = rows.in_short(verdict) if verdict is not None and verdict.warnings else ""
        lines = round_lines(self._round_of_rows, problems, keys, self.state.now(), self.size.width, harm)
        self._round_panel.show(lines if self._round_of_rows.turns else ())

    def build(self) -> Steps[RowModel]:
        yield from ()
        looked, self._round_of_rows = self._looks.value, self._round
        if looked is None:
            return TupleModel(())
        return TupleModel(rows.rows(looked, self._round, self.state.now(), self.marks))

    def show_model(self, model: RowModel) -> None:
        super().show_model(model)
        self._show_round()
        if self._seeks is not None and model.index_of(self._seeks) is not None:
            self.table.move_to_key(self._seeks)
            self._seeks = None

    def details(self) -> Steps[Sequence[Line]]:
        yield from ()
        looked, here, width = self._looks.value, self._here, self.size.width
        if looked is None or here is None:
            return ()
        together, turns = looked.verdicts.together, self._round_of_rows
        if together is not None and looked.verdicts.marks == self._marked:
            is_held = turns.holds(self._marked)
            word = rows.answer(together, is_sure=looked.is_sure_together, is_held=is_held)
            about, told = together, tuple(details.of_several(together, word, looked, width))
        else:
            word = rows.answer(here, is_sure=looked.is_sure, is_held=turns.holds({here.id}))
            about, told = here, tuple(details.of_one(here, word, looked, self.state.key("move"), width))
        return (*told, *details.partitions_hit(about, looked.snapshot, width, self.detail_height - len(told)))

    @property
    def _here(self) -> Verdict | None:
        key, looked = self.table.cursor_key, self._looks.value
        return looked.verdicts.each.of(key) if looked is not None and isinstance(key, int) else None

    @property
    def _marked(self) -> frozenset[int]:
        return frozenset(mark for mark in self.marks if isinstance(mark, int))

    def title(self) -> Line:
        return (Run("Safe to stop?", Tone.TITLE),)

    def remarks(self) -> Sequence[Line]:
        told = (Run("bell rings when the next node is safe to stop", Tone.ACCENT),) if self._is_told else ()
        return tuple(remark for remark in (told, *super().remarks()) if remark)

    def faults(self) -> Sequence[Fault]:
        return (*super().faults(), *self._looks.faults())

    def empty_text(self, model: RowModel) -> str:
        error = self._looks.error
        return "Checking…" if error is None else f"Cannot query the cluster: {safe(str(error))}."

    def _is_there(self, marked: Hashable) -> bool:
        looked = self._looks.value
        return looked is None or any(verdict.id == marked for verdict in looked.verdicts.each.verdicts)

    def _end_used_marks(self) -> None:
        """These marks ask which nodes may stop together: no change uses them up."""

    def set_marks(self, marks: frozenset[Hashable]) -> None:
        super().set_marks(marks)
        self._looks.mark(self._marked)

    # What can be done

    def offers(self) -> frozenset[str]:
        offered = super().offers() | {"tell-me"}
        if self._here is not None:
            offered |= {"open", "put-off"}
        if self._leads_elsewhere is not None:
            offered |= {"elect"}
        elif self._only_here:
            offered |= {"move"}
        return offered

    @property
    def _leads_elsewhere(self) -> int | None:
        """The broker whose leaders the round waits for, wherever the cursor is."""
        return next((turn.node.id for turn in self._round.at(Stage.LEADERS_AWAY)), None)

    @property
    def _only_here(self) -> tuple[str, ...]:
        """Topics of which the selected broker has the only copy, while there is nothing to wait for first."""
        warnings = self._here.warnings if self._here is not None and self._here.may_stop else ()
        return tuple(
            topic for reason in warnings if reason.kind is ReasonKind.OFFLINE for topic, _ in reason.by_topic
        )

    def chosen_for(self, command: str) -> Selection:
        if command == "elect" and self._leads_elsewhere is not None:
            return Selection(thing=BrokerHere(self._leads_elsewhere))
        return Selection(topics=self._only_here) if command == "move" and self._only_here else self.chosen()

    def chosen(self) -> Selection:
        key = self.table.cursor_key
        is_broker = isinstance(key, int) and self.state.newest.broker(key) is not None
        return Selection(thing=BrokerHere(key) if is_broker and isinstance(key, int) else None)

    def run_command(self, name: str) -> None:
        key = self.table.cursor_key
        if name == "tell-me":
            self._is_told = not self._is_told
            self.update_view()
        elif name == "put-off" and isinstance(key, int) and key in self._round.turns:
            self._round = self._round.turned(key, self.state.now())
            self.update_view()
        else:
            super().run_command(name)

    @on(BigTable.Selected)
    def _open(self, event: BigTable.Selected) -> None:
        event.stop()
        if isinstance(event.key, int):
            is_broker = self.state.newest.broker(event.key) is not None
            place = Place(ScreenName.BROKER, event.key) if is_broker else Place(ScreenName.QUORUM)
            self.post_message(Go(place))


def _is_older(problem: Problem, than: float) -> bool:
    """A group may be found stuck minutes after it stopped: no restart that came later did that."""
    return problem.about.group is not None and problem.since is not None and problem.since < than


def named(text: str, snapshot: ClusterSnapshot) -> tuple[set[int], list[str]]:
    """Nodes by their ids, and brokers by their rack: `1 3`, `r2`. With the words that name none."""
    names = {str(node): {node} for node in node_ids(snapshot)}
    racks: dict[str, set[int]] = {}
    for broker in snapshot.brokers:
        if broker.rack:
            racks.setdefault(broker.rack, set()).add(broker.id)
    names = racks | names
    words = [text] if text in names else text.replace(",", " ").split()
    found = {node for word in words for node in names.get(word, ())}
    return found, [word for word in words if word not in names]
