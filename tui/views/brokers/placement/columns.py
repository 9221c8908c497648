"""Chooses the columns of the placement map: one for each broker, or for each group of brokers if they do not fit."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from ktui.adapters.cluster.model import Broker, ClusterSnapshot
from ktui.adapters.cluster.problems.node_states import NodeHealth, broker_health
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import Problem
from ktui.frozen import frozen
from ktui.tui.text.node_states import node_symbol
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.columns import GAP
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import text_width

DIVIDER: Final = TextRun("│", Tone.RULE)
_MIN_CELL: Final = 3
_MIN_GROUP_CELL: Final = 7
_MAX_CELL: Final = 50
_MIN_DIVIDED_CELL: Final = 7
_NAME_WIDTHS: Final = (14, 44)
_STATE_WIDTH: Final = 20
_MIN_WIDTH_FOR_STATE: Final = 110
_MAX_SINGLED_OUT: Final = 3


@frozen
class BrokerColumn:
    """The brokers that share a column."""

    brokers: tuple[int, ...]
    names: tuple[str, ...]
    """The column's name and its abbreviations, longest first."""
    rack: str = ""
    symbol: TextRun | None = None
    """The state symbol of the first broker that is not up."""
    not_up: int = 0

    def title(self, width: int, *, is_current: bool) -> Line:
        """Return the longest title that fits, with the state of the brokers that are not up."""
        symbol, tone = (self.symbol.text, self.symbol.tone) if self.symbol else ("", Tone.TITLE)
        titles = [f"{symbol} {name}".lstrip() for name in self.names] + [symbol + self.names[-1]]
        if self.not_up and len(self.brokers) > 1:
            # Without a count, a few failed brokers would look like the failure of the whole rack.
            share = f"{self.not_up} of {len(self.brokers)}"
            name, short = self.names[-2:]
            counts = [(name, share), (short, share)]
            if self.not_up < len(self.brokers):
                counts.append((short, str(self.not_up)))
            titles[:0] = (f"{symbol} {label}: {count} not up" for label, count in counts)
        text = next((title for title in titles if text_width(title) <= width), titles[-1])
        if is_current and not self.symbol:
            tone = Tone.CURRENT
        return (TextRun(text, tone),)


class Layout(NamedTuple):
    """The columns of the map and their widths."""

    columns: tuple[BrokerColumn, ...] = ()
    name_width: int = 0
    cell_width: int = 0
    """The width that is available for replicas."""
    margin: Line = ()
    """The start of each cell, which separates it from the previous one."""
    has_state: bool = False

    @property
    def specs(self) -> tuple[ColumnSpec, ...]:
        """Return the table's columns. The first one holds the topic's name and its state."""
        width = self.cell_width + sum(len(run.text) for run in self.margin)
        first = self.name_width + (_STATE_WIDTH if self.has_state else 0)
        cells = (ColumnSpec(str(each.brokers[0]), "", width, Align.LEFT) for each in self.columns)
        return (ColumnSpec("topic", "", first), *cells)

    @property
    def has_groups(self) -> bool:
        """Return whether a column stands for several brokers."""
        return any(len(each.brokers) > 1 for each in self.columns)

    @property
    def has_rack_line(self) -> bool:
        """Return whether racks span several columns, and so need a line of their own above the titles."""
        racks = [each.rack for each in self.columns if each.rack]
        return len(racks) > len(set(racks)) > 1 and not self.has_groups

    def index_of(self, broker: object) -> int:
        """Return the index in `specs` of a broker's column, or 0 if it has none."""
        return next((index for index, each in enumerate(self.columns, 1) if broker in each.brokers), 0)


def choose_layout(snapshot: ClusterSnapshot, width: int, problems: Sequence[Problem] = ()) -> Layout:
    """Fit the brokers into `width` cells. Topic names get the space that the cells can spare."""
    if not snapshot.brokers:
        return Layout()
    has_state = width >= _MIN_WIDTH_FOR_STATE
    room = width - GUTTER - (_STATE_WIDTH if has_state else 0)
    health = {broker.id: broker_health(snapshot, broker, problems) for broker in snapshot.brokers}
    columns = _choose_columns(snapshot, health, room - _NAME_WIDTHS[0])
    longest = max([_NAME_WIDTHS[0], *(chunk.longest_name + 1 for chunk in snapshot.topics.chunks)])
    wanted = max(
        _NAME_WIDTHS[0], min(longest, _NAME_WIDTHS[1], width // (3 if longest > _NAME_WIDTHS[1] else 4))
    )
    pitch = min(_MAX_CELL, max(_narrowest(columns) + 1 + GAP, (room - wanted) // len(columns)))
    pitch = max(1 + GAP, min(pitch, (room - _NAME_WIDTHS[0]) // len(columns)))
    margin = (DIVIDER, TextRun(" ")) if pitch - GAP - 2 >= _MIN_DIVIDED_CELL else ()
    name_width = max(_NAME_WIDTHS[0], min(longest, room - pitch * len(columns)))
    return Layout(columns, name_width, pitch - GAP - len(margin), margin, has_state)


def _narrowest(columns: Sequence[BrokerColumn]) -> int:
    """Return the smallest cell width at which the columns can be told apart by their titles."""
    return max(
        max(_MIN_CELL, len(each.names[-1]) + 1) if len(each.brokers) == 1 else _MIN_GROUP_CELL
        for each in columns
    )


def _choose_columns(
    snapshot: ClusterSnapshot, health: Mapping[int, NodeHealth], room: int
) -> tuple[BrokerColumn, ...]:
    """Return the most detailed columns that fit, or else the coarsest."""
    columns: tuple[BrokerColumn, ...] = ()
    for groups in _groupings(snapshot, health):
        columns = tuple(_column(health, brokers, name) for brokers, name in groups)
        if len(columns) * (_narrowest(columns) + GAP) <= room:
            break
    return columns


type _Group = tuple[Sequence[Broker], str]


def _groupings(snapshot: ClusterSnapshot, health: Mapping[int, NodeHealth]) -> Iterator[list[_Group]]:
    """Yield ways to group the brokers, most detailed first: singly, by rack, and by ever larger ranges of IDs."""
    by_id = sorted(snapshot.brokers, key=lambda broker: broker.id)
    by_rack = sorted(by_id, key=lambda broker: (not broker.rack, broker.rack or ""))
    racks = [(list(members), rack) for rack, members in groupby(by_rack, lambda broker: broker.rack or "")]
    # With one broker per rack, the order of the broker table is more useful. It also survives an unknown rack.
    has_shared_racks = any(rack and len(members) > 1 for members, rack in racks)
    yield [((broker,), "") for broker in (by_rack if has_shared_racks else by_id)]
    if sum(bool(rack) for _, rack in racks) > 1:
        groups: list[_Group] = [(members, safe(rack) or "?") for members, rack in racks]
        yield _single_out_failures(health, groups)
        yield groups
    for size in range(2, len(by_id) + 1):
        yield [(by_id[start : start + size], "") for start in range(0, len(by_id), size)]


def _single_out_failures(health: Mapping[int, NodeHealth], racks: Sequence[_Group]) -> list[_Group]:
    """Give a rack's brokers that are not up their own columns, if they are few."""
    groups: list[_Group] = []
    for members, name in racks:
        failed = [broker for broker in members if not health[broker.id].is_up]
        if len(failed) > _MAX_SINGLED_OUT:
            failed = []
        if rest := [broker for broker in members if broker not in failed]:
            groups.append((rest, name))
        groups += (((broker,), "") for broker in failed)
    return groups


def _column(health: Mapping[int, NodeHealth], brokers: Sequence[Broker], rack_name: str) -> BrokerColumn:
    """Describe the column of one broker, of a rack, or of a range of brokers."""
    ids = tuple(broker.id for broker in brokers)
    failed = [health[broker] for broker in ids if not health[broker].is_up]
    rack = safe(brokers[0].rack or "") if rack_name or len(ids) == 1 else ""
    names: tuple[str, ...]
    if len(ids) == 1:
        names = (f"broker {ids[0]}", str(ids[0]))
    elif rack_name:
        names = (f"rack {rack_name}, {counted(len(ids), 'broker')}", f"rack {rack_name}", rack_name)
    else:
        names = (f"brokers {ids[0]}-{ids[-1]}", f"{ids[0]}-{ids[-1]}")
    return BrokerColumn(ids, names, rack, node_symbol(failed[0]) if failed else None, len(failed))
