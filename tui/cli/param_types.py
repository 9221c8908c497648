"""Click parameter types for durations, sizes and replay speeds, given as a plain number or with a unit."""

from typing import Any

import click

lazy from ktui.adapters.common.parsing.durations import parse_duration_ms
lazy from ktui.adapters.common.parsing.sizes import parse_size_bytes


class Seconds(click.FloatRange):
    """A click parameter type for a duration such as `20`, `20s` or `2h`. The value and its bounds are in seconds."""

    name = "duration"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        if _has_unit(value):
            try:
                value = parse_duration_ms(value) / 1000
            except ValueError as error:
                self.fail(
                    f"{value!r} is not a valid duration: {error}. A plain number means seconds.", param, ctx
                )
        seconds: float = super().convert(value, param, ctx)
        return seconds


class Bytes(click.IntRange):
    """A click parameter type for a size such as `1000000`, `20M` or `1 GiB`. The value and its bounds are in bytes."""

    name = "size"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        if _has_unit(value):
            try:
                value = parse_size_bytes(value)
            except ValueError as error:
                self.fail(f"{value!r} is not a valid size: {error}", param, ctx)
        size: int = super().convert(value, param, ctx)
        return size


class Speed(click.FloatRange):
    """A click parameter type for a replay speed, such as `8` or `8x`."""

    name = "speed"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        if isinstance(value, str):
            value = value.strip().lower().removesuffix("x")
        speed: float = super().convert(value, param, ctx)
        return speed


def _has_unit(value: Any) -> bool:
    return isinstance(value, str) and any(map(str.isalpha, value))
