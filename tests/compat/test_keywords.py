"""Functions with renamed parameters can still be called with the released keywords."""

from __future__ import annotations

import inspect
import sys
from importlib import import_module

import pytest

from ktui._compat.modules import RELEASED_NAMES, table

ROWS = [(module, name) for module, functions in table("parameters.toml").items() for name in functions]


class EnteredError(Exception):
    """Stops a function before it uses its arguments, and carries them."""


def arguments_received(function, keywords):
    """Call the function, and return the arguments with which its body starts."""

    def stop_at_body(frame, event, _):
        if frame.f_code is inspect.unwrap(function).__code__:
            raise EnteredError(dict(frame.f_locals))

    previous = sys.gettrace()
    sys.settrace(stop_at_body)
    try:
        next(function(**keywords))  # A generator starts only now.
    except EnteredError as entered:
        return entered.args[0]
    finally:
        sys.settrace(previous)


@pytest.mark.parametrize(("module", "name"), ROWS)
def test_released_keyword_reaches_the_renamed_parameter(module, name):
    new_names = table("parameters.toml")[module][name]
    function = getattr(import_module(RELEASED_NAMES[f"ktui.{module}"]), name)
    keywords = {parameter: object() for parameter in inspect.signature(function).parameters}

    received = arguments_received(function, keywords)

    assert {old: received[new] for old, new in new_names.items()} == {old: keywords[old] for old in new_names}
