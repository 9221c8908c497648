from itertools import combinations
from math import copysign, dist

import pytest

from ktui.widgets.text.tones import SERIES_COLOURS

Three = tuple[float, float, float]
VISION_TYPES: dict[str, tuple[Three, Three, Three]] = {
    "all colours": ((1, 0, 0), (0, 1, 0), (0, 0, 1)),
    "no red": ((0.152, 1.053, -0.205), (0.115, 0.786, 0.099), (-0.004, -0.048, 1.052)),
    "no green": ((0.367, 0.861, -0.228), (0.280, 0.673, 0.047), (-0.012, 0.043, 0.969)),
    "no blue": ((1.256, -0.077, -0.179), (-0.078, 0.931, 0.148), (0.005, 0.691, 0.304)),
}
"""How linear red, green and blue are seen (Machado, Oliveira and Fernandes, 2009)."""
TO_CONES = ((0.4122, 0.5363, 0.0514), (0.2119, 0.6807, 0.1074), (0.0883, 0.2817, 0.6300))
TO_OKLAB = ((0.2105, 0.7936, -0.0041), (1.9780, -2.4286, 0.4506), (0.0259, 0.7828, -0.8087))
MIN_DISTANCE = 0.1
"""The minimum distance in Oklab. An earlier blue and violet were only 0.04 apart with deuteranopia."""


def times(matrix: tuple[Three, Three, Three], of: Three) -> Three:
    first, second, third = (sum(a * b for a, b in zip(row, of, strict=True)) for row in matrix)
    return first, second, third


def perceived_colour(colour: str, vision: str) -> Three:
    red, green, blue = (int(colour[at : at + 2], 16) / 255 for at in (1, 3, 5))
    light = times(VISION_TYPES[vision], (red**2.2, green**2.2, blue**2.2))
    first, second, third = (copysign(abs(cone) ** (1 / 3), cone) for cone in times(TO_CONES, light))
    return times(TO_OKLAB, (first, second, third))


@pytest.mark.parametrize("theme", ["", ":light"])
@pytest.mark.parametrize("vision", VISION_TYPES)
def test_chart_series_colours_are_distinguishable_with_colour_blindness(theme: str, vision: str) -> None:
    pairs = combinations(SERIES_COLOURS[theme], 2)
    assert not [
        pair
        for pair in pairs
        if dist(perceived_colour(pair[0], vision), perceived_colour(pair[1], vision)) < MIN_DISTANCE
    ]
