"""The help text about throughput: what is measured, what is estimated, and how much traffic polling causes."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.common.formats import counted, format_throughput
from ktui.adapters.rates.partition_history import MAX_HISTORY_PARTITIONS
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.text.formats import number, rate
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from ktui.widgets.text.fitting import wrap_line

THROUGHPUT_HELP: Final = (
    "Messages per second (msg/s) is the rate at which end offsets grow, so it counts records that all "
    "in-sync replicas have. Transaction markers and aborted records are included. Compaction, retention and "
    "record deletion do not lower end offsets, so a rate is never negative.",
    "The header and the Overview leave out internal topics. The Brokers screen and charts include them.",
    "A rate marked ≥ leaves out partitions that could not be measured, and its chart is shaded. "
    "Unknown periods are dotted.",
    "Each rate is the mean of the last minute, or since the rate clearly changed.",
    "Sparklines cover up to 15 minutes, each on its own scale. The time before ktui started is by record time. "
    "Words mark a topic whose rate has nearly doubled (surged) or halved (dropped), started or stopped. "
    "▅ is the usual rate, and a short outage leaves a notch.",
    "Byte rates are the growth of the leaders' logs (after compression), read every 30s or less often, or come "
    "from broker metrics. After a deletion or a new leader, they are estimated (est. or ~) from the last record size.",
    "Visible, marked and active topics are polled every second. Other topics are polled in rotation. "
    "Partitions keep five minutes of history while they are visible, marked or charted.",
)
_WIDTH: Final = 74


def throughput_help_lines(rates: RatesSnapshot) -> Iterator[Line]:
    """Yield the wrapped lines of the help page's Throughput section."""
    yield (TextRun("Throughput", Tone.TITLE),)
    for paragraph in (*THROUGHPUT_HELP, *_current_status_notes(rates)):
        for wrapped in wrap_line(line(paragraph), _WIDTH):
            yield (TextRun("  "), *wrapped)


def history_limit_warning(rates: RatesSnapshot) -> str | None:
    """Return a warning that some marked partitions have no history because of the limit, or None if all have one."""
    if not rates.pins_left_out:
        return None
    left_out = counted(rates.pins_left_out, "partition")
    return f"no history for {left_out}: at most {number(MAX_HISTORY_PARTITIONS)} can be charted or marked"


def _current_status_notes(rates: RatesSnapshot) -> Iterator[str]:
    """Yield notes about the current polling interval, history limits and ktui's own traffic."""
    if rates.active_period_s > 1:
        yield f"Because many topics are active, each is polled every {rates.active_period_s:g}s."
    if rates.history_note:
        yield safe(rates.history_note)
    if warning := history_limit_warning(rates):
        yield f"{warning[0].upper()}{warning[1:]}."
    if rates.own is not None:
        requests = rate(rates.own.requests_per_s)
        traffic = format_throughput(rates.own.bytes_per_s)
        yield f"ktui's own traffic before this page opened: {requests} requests/s, {traffic} in and out."
