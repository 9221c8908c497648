"""A compositor that renders only the widgets that show on the changed lines."""

from collections.abc import Callable, Mapping, Sequence
from typing import cast

# Textual has no public way to change how a frame is composed.
from textual._compositor import Compositor  # noqa: PLC2701
from textual.geometry import Region
from textual.strip import Strip


class CullingCompositor(Compositor):
    """A compositor that skips covered widgets. Textual's own renders every container and bar for each frame."""

    def _render_chops(
        self, crop: Region, is_rendered_line: Callable[[int], bool]
    ) -> Sequence[Mapping[int, Strip]]:
        """Return each line's strips by starting column. Lines are cut at the edges of all widgets."""
        cuts = self.cuts
        chops: list[dict[int, Strip | None]] = [dict.fromkeys(line[:-1]) for line in cuts]
        unfilled = {y: set(line) for y, line in enumerate(chops) if is_rendered_line(y)}
        for widget, (region, clip) in self.visible_widgets.items():  # From front to back.
            shown = region.intersection(clip)
            left, right = shown.column_span
            lines = [
                y for y in shown.line_range if (xs := unfilled.get(y)) and any(left <= x < right for x in xs)
            ]
            if not lines or (crop and not crop.overlaps(clip)):
                continue
            strips = widget.render_lines(shown.translate(-region.offset))
            for y, strip in zip(shown.line_range, strips, strict=False):
                if y not in lines:
                    continue
                edges = [x for x in cuts[y] if left <= x <= right]
                for x, chop in zip(edges, strip.divide([x - left for x in edges[1:]]), strict=False):
                    if x in unfilled[y]:
                        unfilled[y].remove(x)
                        chops[y][x] = chop
        return cast("Sequence[Mapping[int, Strip]]", chops)
