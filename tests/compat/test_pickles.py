"""Every value type of 0.6.0 can still be loaded from that release's pickles."""

from __future__ import annotations

from dataclasses import MISSING, fields
from importlib import import_module

from ktui._compat.pickles import released_fields


def test_each_value_of_a_released_pickle_reaches_its_field():
    assert len(released_fields()) > 500
    for path, names in released_fields().items():
        module, _, class_name = path.rpartition(".")
        cls = getattr(import_module(f"ktui.{module}"), class_name)
        instance = object.__new__(cls)

        instance.__setstate__(names)

        added = {spec.name: spec for spec in fields(cls)}
        for name in names:
            assert getattr(instance, added.pop(name).name) == name, path
        for name, spec in added.items():
            assert spec.default is MISSING or getattr(instance, name) is spec.default, path
