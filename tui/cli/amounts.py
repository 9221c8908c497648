"""Options that take a duration or a size, as a number or with a unit."""

from __future__ import annotations

from typing import Any

import click


class Seconds(click.FloatRange):
    """`20`, `20s` or `2h`, within bounds in seconds."""

    name = "duration"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        from ktui.adapters.typed.durations import duration_ms

        if _has_unit(value):
            try:
                value = duration_ms(value) / 1000
            except ValueError as error:
                self.fail(f"{value!r} is not a valid duration: {error}, or a number of seconds", param, ctx)
        seconds: float = super().convert(value, param, ctx)
        return seconds


class Bytes(click.IntRange):
    """`1000000`, `20M` or `1 GiB`, within bounds in bytes."""

    name = "size"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        from ktui.adapters.typed.sizes import size_bytes

        if _has_unit(value):
            try:
                value = size_bytes(value)
            except ValueError as error:
                self.fail(f"{value!r} is not a valid size: {error}", param, ctx)
        size: int = super().convert(value, param, ctx)
        return size


class Speed(click.FloatRange):
    """`8`, or `8x` as it is shown."""

    name = "speed"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        if isinstance(value, str):
            value = value.strip().lower().removesuffix("x")
        speed: float = super().convert(value, param, ctx)
        return speed


def _has_unit(value: Any) -> bool:
    return isinstance(value, str) and any(map(str.isalpha, value))
