"""Convert line numbers to screen regions for partial refreshes."""

from collections.abc import Sequence

from textual.geometry import Region


def line_regions(lines: Sequence[int], width: int) -> list[Region]:
    """Return full-width regions that cover the ascending line numbers, merging adjacent lines."""
    regions: list[Region] = []
    for y in lines:
        if regions and regions[-1].bottom == y:
            last = regions[-1]
            regions[-1] = Region(0, last.y, width, last.height + 1)
        else:
            regions.append(Region(0, y, width, 1))
    return regions
