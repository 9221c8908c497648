"""Draws each broker's disks and leaders before and after a plan, for the console and the command line."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from ktui.adapters.common.formats import counted, plural
from ktui.adapters.partitions.model import BrokerUsage, Concentration
from ktui.tui.text.formats import UNKNOWN, first_few, size
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from ktui.widgets.text.fitting import cell_width

# Each part has a symbol of its own, also after the ASCII fallback, so that the bars need no colour.
_OTHER: Final = TextRun("▒", Tone.MUTED)
_STAYS: Final = TextRun("█", Tone.ACCENT)
_ADDED: Final = TextRun("+", Tone.GOOD)
_FREED: Final = TextRun("-", Tone.WARN)
_TEMPORARY: Final = TextRun("~", Tone.WARN)
_FREE: Final = TextRun("·", Tone.RULE)
_LIMIT: Final = TextRun("│", Tone.BAD)
_LABELS: Final = {
    _OTHER: "other files",
    _STAYS: "stays",
    _ADDED: "added",
    _FREED: "freed",
    _TEMPORARY: "peak only",
}
_STAGES: Final = ("BEFORE", "PEAK", "AFTER")
_MIN_BAR_WIDTH: Final = 10
_MAX_BAR_WIDTH: Final = 60
_MAX_SHORT_LIST: Final = 12
"""The most brokers that fit on a small screen together with the rest of a plan."""
_MAX_NAMED_BROKERS: Final = 5


def disk_chart(brokers: Sequence[BrokerUsage], limit: float, width: int) -> tuple[Line, ...]:
    """Draw one bar per broker with its figures, and a legend. `limit` is the fraction of a disk to mark.

    A long list starts with the brokers that change most, and has the legend at both ends.
    """
    if not brokers:
        return ()
    is_long = len(brokers) > _MAX_SHORT_LIST
    ordered = sorted(
        brokers, key=lambda usage: (-abs(usage.after_bytes - usage.before_bytes) * is_long, usage.broker)
    )
    has_sizes = any(usage.capacity_bytes for usage in brokers)
    name_width = max(len("BROKER"), *(len(str(usage.broker)) for usage in brokers))
    figure_width = 12 if has_sizes else 8
    leaders_title, *leaders = _leaders_column(ordered)
    free_width = width - name_width - 2 - len(_STAGES) * figure_width - len(leaders_title)
    bar_width = min(_MAX_BAR_WIDTH, max(_MIN_BAR_WIDTH, free_width))
    largest = max(usage.peak_bytes for usage in brokers)
    bars = [_bar(usage, limit, bar_width, largest) for usage in ordered]
    titles = "".join(
        f"{stage} ".rjust(figure_width) if has_sizes else stage.rjust(figure_width) for stage in _STAGES
    )
    header = (
        f"{'BROKER':>{name_width}}  {'DISK' if has_sizes else 'DATA':<{bar_width}}{titles}{leaders_title}"
    )
    rows = (
        line(
            f"{usage.broker:>{name_width}}  ", *_merge(bar), *_figures(usage, limit, has_sizes=has_sizes), led
        )
        for usage, bar, led in zip(ordered, bars, leaders, strict=True)
    )
    legend = (*_legend({cell for bar in bars for cell in bar}, limit, width), *_scale_note(brokers))
    return (*(legend if is_long else ()), line(TextRun(header, Tone.TITLE)), *rows, *legend)


def concentration_lines(concentration: Concentration | None) -> tuple[Line, ...]:
    """Describe the most concentrated topic before and after a plan."""
    if concentration is None:
        return ()
    before = concentration.before
    after = concentration.after
    stages = {"unchanged": before} if before == after else {"before": before, "after ": after}
    rows = (
        line(
            TextRun(f"{stage}  ", Tone.MUTED),
            f"{safe(share.topic)}: {share.replicas:,} of {counted(share.total_replicas, 'replica')} "
            f"on broker {share.broker}",
            TextRun(f", fair share {share.fair_replicas:,}", Tone.MUTED),
        )
        for stage, share in stages.items()
    )
    return (line(TextRun("MOST CONCENTRATED TOPIC", Tone.TITLE)), *rows)


def _leaders_column(brokers: Sequence[BrokerUsage]) -> list[str]:
    """Return the title and the cells for preferred leaders, which are all empty unless those were counted."""
    if any(usage.before_leaders is None for usage in brokers):
        return [""] * (len(brokers) + 1)
    digits = max(len(str(usage.after_leaders)) for usage in brokers)
    cells = ["LEADERS", *(f"{usage.before_leaders} → {usage.after_leaders:>{digits}}" for usage in brokers)]
    width = max(map(len, cells)) + 1
    return [cell.rjust(width) for cell in cells]


def _bar(usage: BrokerUsage, limit: float, width: int, largest: int) -> list[TextRun]:
    """Return the cells of one bar. It spans the broker's disks, or `largest` bytes if their size is unknown."""
    low, high = sorted((usage.before_bytes, usage.after_bytes))
    parts = (
        (_OTHER, (usage.other_bytes or 0) if usage.capacity_bytes else 0),
        (_STAYS, low),
        (_ADDED if usage.after_bytes > usage.before_bytes else _FREED, high - low),
        (_TEMPORARY, usage.peak_bytes - high),
    )
    # The limit mark sits between two cells, so that it hides nothing.
    length = width - 1 if usage.capacity_bytes else width
    scale = usage.capacity_bytes or largest or 1
    cells: list[TextRun] = []
    total = 0
    for symbol, count in parts:
        total += count
        cells += [symbol] * (min(length, round(length * total / scale)) - len(cells))
        if count and symbol in (_ADDED, _FREED) and symbol not in cells:
            # A change always shows. It takes the place of another cell, so that the bar seems no fuller.
            cells[-1:] = [symbol]
    cells += [_FREE] * (length - len(cells))
    if usage.capacity_bytes:
        cells.insert(round(length * limit), _LIMIT)
    return cells


def _merge(cells: Sequence[TextRun]) -> Iterator[TextRun]:
    """Join equal neighbouring cells into runs."""
    return (TextRun(cell.text * len([*same]), cell.tone) for cell, same in groupby(cells))


def _figures(usage: BrokerUsage, limit: float, *, has_sizes: bool) -> Iterator[TextRun]:
    """Yield Kafka's bytes and the disk usage for each stage. Usage above the limit is followed by `!`."""
    for count in (usage.before_bytes, usage.peak_bytes, usage.after_bytes):
        if not has_sizes:
            yield TextRun(f"{size(count):>8}")
            continue
        yield TextRun(f"{size(count):>6}")
        if not usage.capacity_bytes or usage.other_bytes is None:
            yield TextRun(f"{UNKNOWN:>5} ", Tone.MUTED)
            continue
        used = (count + usage.other_bytes) / usage.capacity_bytes
        yield TextRun(f"{used:>5.0%}!", Tone.BAD) if used > limit else TextRun(f"{used:>5.0%} ", Tone.MUTED)


def _legend(drawn: set[TextRun], limit: float, width: int) -> Iterator[Line]:
    """Yield the meaning of each symbol that was drawn, on as few lines as fit."""
    current: Line = ()
    for symbol, label in {**_LABELS, _LIMIT: f"limit {100 * limit:g}%"}.items():
        if symbol in drawn:
            entry = (symbol, TextRun(f" {label}", Tone.MUTED))
            if current and cell_width((*current, *entry)) + 2 > width:
                yield current
                current = ()
            current = (*current, TextRun("  "), *entry) if current else entry
    if current:
        yield current


def _scale_note(brokers: Sequence[BrokerUsage]) -> Iterator[Line]:
    """Yield a note about unknown disk sizes, or else about what the figures include."""
    unknown = [str(usage.broker) for usage in brokers if not usage.capacity_bytes]
    if len(unknown) == len(brokers):
        note = "Disk sizes are unknown. The bars are relative to the largest peak."
    elif unknown:
        names = f"{plural(len(unknown), 'broker')} {first_few(unknown, _MAX_NAMED_BROKERS)}"
        note = f"The disk size is unknown for {names}, drawn relative to the largest peak."
    else:
        note = "Sizes are Kafka's data. Percentages are of the disk, with other files."
    yield line(TextRun(note, Tone.MUTED))
