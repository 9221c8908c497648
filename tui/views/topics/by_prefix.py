"""What the topic list shares with the totals by prefix: their locations, their tab line and the totals in the title."""

from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes, has_stale_size
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.topics.prefixes.totals import sum_known, total_rate, total_size
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.text.formats import UNKNOWN, rate
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.text.totals import total_size_text
from ktui.tui.views.tab_names import tab_names
from ktui.widgets.text.cells import Line, TextRun, Tone

_ASPECT: Final = "prefix:"
_TABS: Final = {ScreenName.TOPICS: "all", ScreenName.PREFIXES: "by prefix"}


def prefix_location(screen: ScreenName, prefix: str) -> Location:
    """Return the location of either list, limited to a prefix unless that is empty."""
    return Location(screen, aspect=_ASPECT + prefix if prefix else None)


def opened_prefix(place: Location) -> str:
    """Return the prefix that a location is limited to, or an empty string."""
    aspect = place.aspect or ""
    return aspect.removeprefix(_ASPECT) if aspect.startswith(_ASPECT) else ""


def list_tabs(active: ScreenName) -> Line:
    return tab_names(_TABS.values(), _TABS[active])


def prefix_title(prefix: str) -> Line:
    """Return the start of the title, such as `Topics prod.finance.*`."""
    return TextRun("Topics", Tone.TITLE), *((TextRun(f" {safe(prefix)}*", Tone.ACCENT),) if prefix else ())


def totals_title(topics: TopicMap, snapshot: ClusterSnapshot, rates: RatesSnapshot) -> Steps[Line]:
    """Incrementally sum the topics' rates and sizes, for a title such as `9.6 msg/s  1.0Gi`."""
    if not topics:
        return ()
    stale_brokers = brokers_with_stale_sizes(snapshot)
    is_stale = False
    rate_sums = []
    size_sums = []
    for chunk in topics.chunks:
        rate_sums.append(total_rate(chunk.names, rates))
        size_sums.append(total_size(chunk.names, snapshot.sizes.by_topic))
        if stale_brokers and not is_stale:
            is_stale = any(has_stale_size(topic, stale_brokers) for topic in chunk.topics)
        yield
    size = marked_if_stale(TextRun(total_size_text(sum_known(size_sums))), is_stale).text
    size = f"size {size}" if size == UNKNOWN else f"{size} B" if size[-1].isdigit() else size
    return (TextRun(f"  {rate(sum_known(rate_sums))} msg/s  {size}"),)
