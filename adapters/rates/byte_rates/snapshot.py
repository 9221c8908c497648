"""The immutable byte rates of topics, brokers and the cluster."""

from collections.abc import Set
from typing import Final, NamedTuple

from ktui.adapters.rates.frames import TIERS
from ktui.adapters.rates.keys import ClusterKey
from ktui.adapters.rates.series import SeriesSnapshot

BYTE_TIERS: Final = TIERS[1:]
"""Log sizes are read too rarely for frames of one second."""
ESTIMATED_SHARE: Final = 0.05
"""A sum counts as estimated above this share. In a large cluster, some log has always just lost a segment."""


class ByteSeries(NamedTuple):
    """The histories in `BYTE_TIERS`, which end at the last time for which every leader has reported."""

    topics: SeriesSnapshot[str]
    totals: SeriesSnapshot[int | ClusterKey]
    estimated: Set[str | int | ClusterKey]
    """The keys whose current rate relies on an earlier record size."""
