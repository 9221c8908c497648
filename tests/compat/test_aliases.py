"""Renamed methods and fields keep their released names, also in subclasses."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ktui.adapters.changes.operation import Operation
from ktui.aliases import method_aliases
from ktui.frozen import frozen
from ktui.tui.actions.command import Command, HelpGroup
from ktui.tui.actions.selection import Selection
from tests.tools import released_api


def test_deprecated_method_alias_calls_the_subclass_override() -> None:
    @method_aliases(wish="retry_now", shut_out="is_locked")
    class Base:
        is_locked = False

        def retry_now(self):
            return "base"

    class Derived(Base):
        def retry_now(self):
            return "derived"

    derived = Derived()
    derived.shut_out = True

    assert (Base().wish(), derived.wish(), derived.is_locked) == ("base", "derived", True)
    assert Derived.wish is Derived.retry_now


@method_aliases(old="new")
class Renamed:
    def __init_subclass__(cls, label=None):
        cls.label = label

    def new(self):
        return ["base"]


def override(name, base, label):
    def method(self):
        return [label, *getattr(super(subclass, self), name)()]

    subclass = type("Subclass", (base,), {name: method})
    return subclass


@pytest.mark.parametrize("names", ["old", "old old", "old new", "new old", "new old old new"])
def test_each_override_of_a_renamed_method_runs_exactly_once(names) -> None:
    cls = Renamed
    for depth, name in enumerate(names.split()):
        cls = override(name, cls, depth)

    assert cls().new() == [*reversed(range(len(names.split()))), "base"]


def test_mixin_can_override_a_renamed_method_under_its_old_name() -> None:
    class Mixin:
        def old(self):
            return ["mixin", *super().old()]

    class Mixed(Mixin, Renamed, label="kept"):
        pass

    assert (Mixed().new(), Mixed().old(), Mixed.label) == (["mixin", "base"], ["mixin", "base"], "kept")


def test_abstract_method_can_be_implemented_under_its_old_name() -> None:
    class Custom(Operation):
        def subject(self, change): ...
        def words(self, change): ...
        def parameters(self, plan, change): ...
        async def plan(self, context, change): ...
        async def apply(self, context, plan, change): ...

    assert not Custom.__abstractmethods__


def test_importing_a_name_that_never_existed_raises_import_error() -> None:
    with pytest.raises(ImportError, match="cannot import name 'nonsense'"):
        from ktui.adapters.common.errors import nonsense  # noqa: F401


def test_old_name_of_a_renamed_field_is_accepted_as_a_keyword_and_an_attribute() -> None:
    @frozen
    class Labelled(Selection):
        label: str = ""

    assert Selection(thing="a") == Selection(resource="a") == replace(Selection(resource="b"), thing="a")
    assert Labelled(thing="a", label="b").thing == "a"
    assert Command("a", "", "a", "", HelpGroup.SCREENS, words=("b",)).display_name == ":b"


def test_subclass_can_override_the_default_of_a_renamed_field_under_the_old_name() -> None:
    @frozen
    class Preselected(Selection):
        thing: str = "default"

    assert (Preselected().resource, Preselected(thing="a").resource) == ("default", "a")
    assert replace(Preselected(thing="a"), is_marked=True).thing == "a"


def test_operation_subclass_can_set_class_attributes_under_their_old_names() -> None:
    class Custom(Operation):
        uses, typed_again, can_be_tried = ("use",), ("NAME", "help"), True

    assert Custom.documented_changes == ("use",)
    assert Custom.confirm_option == ("NAME", "help")
    assert Custom.supports_validation


@pytest.mark.parametrize(
    ("parameters", "error"),
    [(["text"], "requires"), (["words", "what"], "instead of")],
    ids=["new", "renamed"],
)
def test_api_check_fails_for_a_changed_parameter(parameters, error, monkeypatch) -> None:
    signature = {"positional": parameters, "keyword": [], "required": parameters}
    monkeypatch.setattr(
        released_api, "load", lambda: {"ktui.adapters.common.addresses:parse_addresses": signature}
    )
    with pytest.raises(SystemExit, match=error):
        released_api.main("check")
