from __future__ import annotations

import gc
import weakref
from collections.abc import Iterator

import pytest

from ktui.adapters.common.gc_tuning import (
    MIN_OBJECTS_TO_FREEZE,
    collect_with_short_pauses,
    freeze_allocations,
    freeze_loaded_objects,
)


def test_what_much_work_makes_is_left_out_of_collections_which_go_on_afterwards() -> None:
    before = gc.get_freeze_count()
    with freeze_allocations(MIN_OBJECTS_TO_FREEZE):
        assert not gc.isenabled()
        made = [[number] for number in range(MIN_OBJECTS_TO_FREEZE)]
    assert gc.isenabled()
    assert gc.get_freeze_count() >= before + len(made)


def test_little_work_changes_nothing() -> None:
    with freeze_allocations(MIN_OBJECTS_TO_FREEZE - 1):
        assert gc.isenabled()


@pytest.mark.parametrize(("objects", "are_kept"), [(10, False), (2 * MIN_OBJECTS_TO_FREEZE, True)])
def test_how_much_was_made_may_turn_out(objects: int, are_kept: bool) -> None:
    before = gc.get_freeze_count()
    with freeze_allocations():
        assert not gc.isenabled()
        made = [[number] for number in range(objects)]
    assert (gc.isenabled(), gc.get_freeze_count() >= before + len(made)) == (True, are_kept)


@pytest.fixture
def short_steps() -> Iterator[None]:
    """As in the console, where what is loaded is not looked through."""
    before = gc.get_threshold()
    gc.collect()
    collect_with_short_pauses()
    freeze_loaded_objects()
    gc.collect()
    yield
    gc.set_threshold(*before)
    gc.unfreeze()
    gc.collect()
    gc.freeze()  # as after the collection of the tests


class Failure:
    """Knows itself, as errors do by the frames in which they were caught."""

    def __init__(self) -> None:
        self.itself = self


@pytest.mark.usefixtures("short_steps")
def test_old_garbage_does_not_stay_for_the_night() -> None:
    """What a dead connection leaves has mostly outlived the quick collections."""
    failure = Failure()
    seen = weakref.ref(failure)
    gc.collect(1)
    del failure
    assert seen() is not None
    kept = [[number] for number in range(600_000)]
    assert seen() is None
    del kept
