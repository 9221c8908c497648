"""Keeps the released keywords of functions whose parameters were renamed."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from functools import wraps


def with_old_keywords(function: Callable[..., object], new_names: Mapping[str, str]) -> Callable[..., object]:
    """Return a wrapper with the released signature. It accepts the current keywords too, which ktui itself passes."""

    @wraps(function)
    def call(*arguments: object, **keywords: object) -> object:
        return function(*arguments, **{new_names.get(name, name): value for name, value in keywords.items()})

    signature, old_names = inspect.signature(function), {new: old for old, new in new_names.items()}
    parameters = [each.replace(name=old_names.get(name, name)) for name, each in signature.parameters.items()]
    vars(call)["__signature__"] = signature.replace(parameters=parameters)
    return call
