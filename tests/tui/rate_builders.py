"""Builds rates for tests of the UI."""

from array import array
from collections.abc import Mapping
from dataclasses import dataclass, field
from math import nan

from ktui.adapters.rates.frames import RateFrame
from ktui.adapters.rates.keys import CLUSTER, BytesRate, ClusterKey, RateKey, RateMethod
from ktui.adapters.rates.series import SeriesSnapshot
from ktui.adapters.rates.snapshot import RatePoint, RatesSnapshot
from tests.tui.builders import NOW

Samples = tuple[float | None, ...]


@dataclass(frozen=True, eq=False)
class FakeRates(RatesSnapshot):
    """Recent samples by key, oldest first. The current rate is the last sample."""

    samples: Mapping[RateKey, Samples] = field(default_factory=dict)
    bytes_each: Mapping[str | int | ClusterKey, float] = field(default_factory=dict)

    def __post_init__(self) -> None:
        object.__setattr__(self, "topics", self._series_snapshot())

    def _series_snapshot(self) -> SeriesSnapshot[str]:
        """Return the samples as frames, in which the busiest keys are looked up."""
        names = [key for key in self.samples if isinstance(key, str)]
        count = max((len(self.samples[name]) for name in names), default=0)
        columns = [self.spark(name, count) for name in names]
        frames = tuple(
            RateFrame(self.at - count + 1 + at, at, array("f", [nan if v is None else v for v in values]))
            for at, values in enumerate(zip(*columns, strict=True))
        )
        shown = array("f", [self.per_s(name) or 0.0 for name in names])
        return SeriesSnapshot({name: slot for slot, name in enumerate(names)}, (frames, (), ()), shown)

    def per_s(self, key: RateKey) -> float | None:
        return (self.samples.get(key) or (None,))[-1]

    def spark(self, key: RateKey, width: int) -> Samples:
        values = self.samples.get(key, ())[-width:]
        return (*(None,) * (width - len(values)), *values)

    def history(self, key: RateKey, span_s: float) -> tuple[RatePoint, ...]:
        values = self.samples.get(key, ())
        first = self.at - len(values) + 1
        return tuple(RatePoint(first + second, value) for second, value in enumerate(values))

    def bytes_per_s(self, key: str | int | ClusterKey) -> BytesRate | None:
        value = self.per_s(key)
        each = self.bytes_each.get(key)
        return None if value is None or each is None else BytesRate(value * each, RateMethod.LOG_GROWTH)

    def record_bytes(self, topic: str) -> float | None:
        return self.bytes_each.get(topic)


def rates(samples: Mapping[RateKey, Samples], *, revision: int = 1, **fields: object) -> FakeRates:
    return FakeRates(revision=revision, samples=samples, **{"at": NOW, **fields})  # type: ignore[arg-type]


def busy(revision: int = 1, **fields: object) -> FakeRates:
    """Return rates in which `payments` and `orders` are busy, `invoices` is idle, and other topics are unknown."""
    values: dict[str, object] = {
        "bytes_each": {"payments": 150.0, "orders": 100.0, "invoices": 100.0, CLUSTER: 140.0},
        **fields,
    }
    return rates(
        {
            "payments": (4_000.0, 8_000.0, None, 8_100.0),
            "orders": (3_900.0,) * 4,
            "invoices": (0.0,) * 4,
            1: (6_200.0,) * 4,
            2: (5_800.0,) * 4,
            CLUSTER: (11_900.0, 12_000.0, None, 12_000.0),
            ("orders", 0): (650.0,) * 4,
            ("orders", 1): (0.0,) * 4,
        },
        revision=revision,
        **values,
    )
