"""Measurements of which a part is missing. The adapters produce them, and the widgets draw them."""

from collections.abc import Iterable


class LowerBound(float):
    """The sum of the parts that could be measured. The true value may be higher.

    It never equals a complete measurement, so that caches keep the two apart. Arithmetic yields a plain float,
    which `derived_from` marks again.
    """

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, LowerBound) and float(self) == float(other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(float(self))

    def __repr__(self) -> str:
        return f"LowerBound({float(self)})"


def derived_from(inputs: Iterable[float | None], result: float) -> float:
    """Return `result`, as a lower bound if any of the values that it was computed from is one."""
    return LowerBound(result) if LowerBound in map(type, inputs) else result
