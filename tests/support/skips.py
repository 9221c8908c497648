"""Separates cases that do not apply from those that the host cannot run. A release accepts only the former."""

from typing import Final, NoReturn

import pytest

NOT_APPLICABLE: Final = "not applicable: "


def skip_inapplicable(reason: str) -> NoReturn:
    __tracebackhide__ = True
    pytest.skip(NOT_APPLICABLE + reason)
