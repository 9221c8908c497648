"""Rates that were derived from record timestamps, not sampled. The adapters produce them, and the widgets draw them."""

from collections.abc import Sequence

from ktui.lower_bound import derived_from


class PastRate(float):
    """A rate from before the live samples. It never equals a live one, so that caches keep the two apart."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and float.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(float(self))


class PastEstimate(PastRate):
    """A past rate that may be too high or too low."""

    __slots__ = ()


def with_origin_of(inputs: Sequence[float], result: float) -> float:
    """Return `result` as a past rate if it was computed only from past rates, and otherwise as `derived_from` does."""
    kinds = set(map(type, inputs))
    if kinds == {float}:
        return result
    if PastEstimate in kinds:
        return PastEstimate(result)
    return PastRate(result) if kinds == {PastRate} else derived_from(inputs, result)
