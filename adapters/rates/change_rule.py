"""The one rule that decides whether a topic's traffic has changed, and when.

A rate has changed if three cells in a row are away from the earlier level by more than the topic's own noise
explains, and for much longer than it usually strays that far. A silence is judged only by its length.
`tests/support/scorecard/` has the shapes of traffic that the rule must get right. Add one before you change it.
"""

from collections.abc import Sequence
from itertools import groupby, pairwise
from statistics import median
from typing import Final, Literal, NamedTuple

from ktui.adapters.rates.chance import RUN, are_apart, dispersion, runs_of, strays, surprise
from ktui.adapters.rates.periods import FRAME_S, Period, in_frames, merged, total_records, total_seconds

BEYOND_CHANCE_RECORDS: Final = 20
"""Random traffic never lacks this many records in a row. It is also the `surprise` that a change must reach."""
BLOCK_S: Final = 300
"""The time over which an earlier level is taken."""
_CELLS_S: Final = (FRAME_S, 60)
"""Short cells show a change soon. Long ones show it in slow or batched traffic."""
_PATIENCE: Final = 3
"""A change lasts at least this many times as long as the topic's usual strays or pauses."""
_LASTING_FACTOR: Final = 1.25
"""A change is over once the rate is back within this factor of the earlier one."""
_MIN_EARLIER_CELLS: Final = 5
_MIN_EARLIER_S: Final = 75
_PROVEN_S: Final = 150
"""A change that follows a shorter history must last this long, since that history may have been one burst or lull."""
_MAX_NEW_S: Final = 720
"""A silence that ended longer ago may be a pause whose start has left the history."""
_UNBROKEN_CELLS: Final = 10
"""Traffic that follows only a short silence is new once it has filled this many cells."""
_WANDER_S: Final = 30
"""Cells this far apart show how much real traffic wanders. Closer ones are too much alike."""
_FEW_CELLS: Final = 10
"""A history of this many cells may understate the dispersion by half."""
_RISE_EXCESS_FACTOR: Final = 4
"""Uneven traffic strays further up than down, so for a rise the noise beyond chance is multiplied by this."""
_UNSEEN_PAUSE_S: Final = 25
"""A topic with a short history may well pause for this long, although it has not yet done so."""
_EVEN_SHARE: Final = 0.8
"""Traffic without batches or empty frames has no pauses of more than this share of a frame."""
_RECENT_S: Final = 180
_STRAY_RECORDS: Final = 2.5
"""Fewer records than this, such as someone's test, do not end a stop."""
_MAX_GAP_S: Final = 30


class TrafficChange(NamedTuple):
    """A change of level, a stop, or a pause, which is a stop that has ended. Times are seconds since the epoch."""

    kind: Literal["surge", "drop", "stop", "new", "pause"]
    at: float
    before: float
    after: float
    may_be_earlier: bool = False
    lasted_s: float = 0.0
    """The length of a pause."""

    def holds_at(self, rate: float) -> bool:
        """Return whether a current rate agrees with the change."""
        if self.kind == "pause":
            return rate > 0
        low, high = (self.before, rate) if self.after > self.before else (rate, self.before)
        return high > _LASTING_FACTOR * low


class _Stray(NamedTuple):
    """A time for which the traffic was away from its level, or silent."""

    end: float
    seconds: float


def find_change(
    periods: Sequence[Period], current: float, known: TrafficChange | None = None
) -> TrafficChange | None:
    """Return a stop, or else a change of level that the `current` rate agrees with, or else a pause.

    A `known` change keeps its time and earlier rate for as long as it holds, even once the history has lost them.
    """
    if known and known.kind == "stop" and _is_still_silent(periods, known.at):
        return known
    whole = in_frames(periods)
    frames = _since_first_traffic(whole)
    # After a drop, single records are the trickle that is left.
    silence = _unusual_silence(frames if known and known.kind == "drop" else _without_stray_records(frames))
    if silence and silence.kind == "stop":
        return silence
    if known and (known.kind == "stop" or not known.holds_at(current)):
        known = None
    for cell_s in _CELLS_S:
        cells = _cells(frames, cell_s)
        change = _change_of_level(cells, cell_s)
        if not (change or known or silence):  # Anything else that happened to a new topic is more recent.
            change = _first_traffic(cells if frames is whole else _cells(whole, cell_s), cell_s)
        if change and change.holds_at(current):
            if known and known.kind == change.kind:
                return _further_change(cells, cell_s, known) or known
            return change
    return known if known and known.kind != "pause" else silence or known


def _since_first_traffic(frames: list[Period]) -> list[Period]:
    """Return the frames without the idle time before a topic started, which is neither its level nor a usual pause.

    That time is kept if the traffic is too young to have a level, or has had a similar pause since, like a job's.
    """
    if not frames or frames[0].rate:
        return frames
    busy = runs_of([frame.rate > 0 for frame in frames])
    if not busy or frames[busy[-1][-1]].end - frames[busy[0].start].start < _MIN_EARLIER_S:
        return frames
    pauses = (total_seconds(frames[one.stop : other.start]) for one, other in pairwise(busy))
    if _PATIENCE * max(pauses, default=0.0) > total_seconds(frames[: busy[0].start]):
        return frames
    return frames[busy[0].start :]


def _further_change(cells: Sequence[Period], cell_s: float, known: TrafficChange) -> TrafficChange | None:
    """Return a second drop or surge from the level that a known one has kept for a while."""
    later = _change_of_level([cell for cell in cells if cell.start >= known.at], cell_s)
    if later is None or later.kind != known.kind or later.at - known.at < BLOCK_S:
        return None
    # A spike must not replace a lasting change.
    return later if cells[-1].end - later.at >= _PROVEN_S else None


def _is_still_silent(periods: Sequence[Period], since: float) -> bool:
    return total_records([each for each in periods if each.start >= since + FRAME_S / 2]) < _STRAY_RECORDS


def _without_stray_records(frames: Sequence[Period]) -> list[Period]:
    """Return the frames without the last one or two records, if a silent frame precedes them."""
    records = 0.0
    silent_from = len(frames)
    for place in reversed(range(len(frames))):
        start, end, rate = frames[place]
        records += rate * (end - start)
        if records >= _STRAY_RECORDS:
            break
        silent_from = silent_from if rate else place
    return [*frames[:silent_from], *(Period(start, end, 0.0) for start, end, _ in frames[silent_from:])]


def _cells(frames: Sequence[Period], cell_s: float) -> list[Period]:
    """Merge the frames into cells of about `cell_s`."""
    # A longer period hides the pauses that shorter ones show, so the two cannot be compared.
    cells = [each for each in frames if each.end - each.start <= 1.5 * cell_s]
    if cell_s > FRAME_S:
        cells = [merged([*own]) for _, own in groupby(cells, lambda one: (one.start + one.end) / 2 // cell_s)]
    # Part of a cell misjudges batches. Only the newest is worth that, because it shows a change sooner.
    full = [cell for cell in cells[:-1] if cell.end - cell.start > 0.75 * cell_s]
    return full + [cell for cell in cells[-1:] if cell.end - cell.start > 0.4 * cell_s]


def _usual_seconds(others: Sequence[_Stray], since: float) -> float:
    """Return how long the topic usually strays. What happened only once, and a while ago, is not usual."""
    if len(others) == 1 and others[0].end < since - _RECENT_S:
        return 0.0
    return max((stray.seconds for stray in others), default=0.0)


def _beginning(last: Period, first: Period, before: float, after: float) -> tuple[float, bool]:
    """Return when the rate changed, and whether it may have been earlier, from the cells on either side."""

    def seconds_at_new_level(cell: Period) -> float:
        return min(1.0, max(0.0, (cell.rate - before) / (after - before))) * (cell.end - cell.start)

    if first.start - last.end > _MAX_GAP_S:
        return first.start, True
    return first.end - seconds_at_new_level(first) - seconds_at_new_level(last), False


def _unusual_silence(frames: Sequence[Period]) -> TrafficChange | None:
    """Return the latest silence that is far longer than the topic's others, as a stop or a pause."""
    runs = runs_of([frame.rate == 0 for frame in frames])
    silences = [_Stray(frames[run[-1]].end, total_seconds(frames[run.start : run.stop])) for run in runs]
    longest = sorted(silences, key=lambda silence: -silence.seconds)[:RUN]
    for run, silence in zip(reversed(runs), reversed(silences), strict=True):
        if len(run) < 2 or silence not in longest[:2]:
            continue
        earlier = frames[: run.start]
        if sum(frame.rate > 0 for frame in earlier) < RUN:
            continue
        before = _level_before(earlier)
        began, may_be_earlier = _beginning(earlier[-1], frames[run.start], before, 0.0)
        seconds = silence.seconds + max(0.0, earlier[-1].end - began)
        usual_s = _usual_seconds([other for other in longest if other is not silence], began)
        is_even = len(runs) == 1 and not are_apart(before, merged(earlier[-BLOCK_S // FRAME_S :]).rate)
        usual_s += _hidden_pause_s(earlier) * (_EVEN_SHARE if is_even else 1)
        if round(seconds) < _PATIENCE * round(usual_s):
            continue
        if before * seconds < BEYOND_CHANCE_RECORDS:
            continue
        if run.stop == len(frames):
            return TrafficChange("stop", began, before, 0.0, may_be_earlier)
        ended, _ = _beginning(frames[run[-1]], frames[run.stop], 0.0, before)
        return TrafficChange("pause", began, before, before, may_be_earlier, ended - began)
    return None


def _hidden_pause_s(frames: Sequence[Period]) -> float:
    """Return how long a pause these frames could hide, because they are long or few."""
    longest_s = max(frame.end - frame.start for frame in frames[-RUN:])
    short = [frame for frame in frames if frame.end - frame.start <= 1.5 * FRAME_S]
    return longest_s if total_seconds(short) >= _MIN_EARLIER_S else max(longest_s, _UNSEEN_PAUSE_S)


def _level_before(frames: Sequence[Period]) -> float:
    """Return the rate of the last five minutes. A mean counts batches, and a median ignores a spike."""
    latest = [frame for frame in frames if frame.end > frames[-1].end - BLOCK_S]
    if len(runs_of([frame.rate == 0 for frame in latest])) > 1:
        return _records_without_lone_burst(latest) / total_seconds(latest)
    return median(frame.rate for frame in latest if frame.rate)


def _records_without_lone_burst(frames: list[Period]) -> float:
    """Return the records of these frames, without a short burst that dwarfs all the others."""
    busy = runs_of([frame.rate > 0 for frame in frames])
    burst = max((frames[run.start : run.stop] for run in busy), key=total_records)
    records = total_records(frames)
    rest = records - total_records(burst)
    is_lone = len(busy) > 1 and total_seconds(burst) < _MIN_EARLIER_S and (1 + _PATIENCE) * rest < records
    return rest if is_lone else records


def _first_traffic(cells: Sequence[Period], cell_s: float) -> TrafficChange | None:
    """Return the start of the traffic, if the history is a silence followed by cells that all have records."""
    busy = runs_of([cell.rate > 0 for cell in cells])
    if len(busy) != 1 or busy[0].start == 0 or busy[0].stop < len(cells):
        return None
    run = busy[0]
    if len(run) < (RUN if run.start >= _MIN_EARLIER_CELLS else _UNBROKEN_CELLS):
        return None
    if cells[-1].end - cells[run.start - 1].end > _MAX_NEW_S:
        return None
    after = median(cell.rate for cell in cells[-RUN:])
    if surprise(after * RUN * cell_s, 0) < BEYOND_CHANCE_RECORDS:
        return None
    began, may_be_earlier = _beginning(cells[run.start - 1], cells[run.start], 0.0, after)
    return TrafficChange("new", began, 0.0, after, may_be_earlier)


def _change_of_level(cells: Sequence[Period], cell_s: float) -> TrafficChange | None:
    """Return the change that has led to the last three cells, if it is large, unusual and no recovery."""
    rates = [cell.rate for cell in cells]
    if len(rates) < _MIN_EARLIER_CELLS + RUN:
        return None
    latest = rates[-RUN:]
    block = round(BLOCK_S / cell_s)
    after = median(latest)
    before = _earlier_level(rates[:-RUN], after, block)
    if not before:
        return None

    # When did it begin? Without records since then, it is a silence.
    *others, run = strays(rates, before, after)
    if run.stop < len(rates) or len(run) < RUN or not any(rates[run.start + 1 :]):
        return None
    has_lasted = run.start >= _MIN_EARLIER_CELLS and len(run) * cell_s >= _PROVEN_S
    if run.start < RUN or (run.start * cell_s < _MIN_EARLIER_S and not has_lasted):
        return None
    earlier = rates[: run.start]
    if not any(earlier[:-1]):
        return None  # The traffic started within the last of these cells, whose mean is no level.
    began, may_be_earlier = _beginning(cells[run.start - 1], cells[run.start], before, after)

    # Is it a return to the usual or the oldest level?
    if not (are_apart(median(earlier), after) and are_apart(median(earlier[:block]), after)):
        return None

    if len(earlier) < block and median(earlier[-RUN:]) == 0 and not are_apart(max(earlier), after):
        return None  # A pause that fills much of a short history has lowered the medians.

    # Has it happened before?
    other_strays = [_Stray(cells[other[-1]].end, len(other) * cell_s) for other in others]
    if len(run) * cell_s < _PATIENCE * _usual_seconds(other_strays, began):
        return None

    # Can chance explain it?
    least_changed = min(latest) if after > before else max(latest)
    evidence = surprise(least_changed * RUN * cell_s, before * RUN * cell_s)
    noise = dispersion(earlier, cell_s, apart=max(1, round(_WANDER_S / cell_s)))
    if after > before:
        noise = 1 + _RISE_EXCESS_FACTOR * (noise - 1)
    if evidence < BEYOND_CHANCE_RECORDS * noise * (1 + _FEW_CELLS / len(earlier)):
        return None

    return TrafficChange("surge" if after > before else "drop", began, before, after, may_be_earlier)


def _earlier_level(rates: Sequence[float], after: float, size: int) -> float | None:
    """Return the five-minute median that the rate has moved furthest from, in the direction of its last move."""
    ends = [*range(len(rates), size, -size), size]
    levels = [median(rates[max(0, end - size) : end]) for end in ends]
    if len(rates) < size:  # In a short history, the new level soon fills more than half.
        levels.append(median(rates[: max(RUN, len(rates) // 3)]))
    different = [level for level in levels if are_apart(level, after)]
    if not different:
        return None
    return max(different) if different[0] > after else min(different)
