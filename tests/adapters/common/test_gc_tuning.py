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


@pytest.mark.slow
def test_gc_is_paused_during_a_large_allocation_and_the_new_objects_are_frozen() -> None:
    before = gc.get_freeze_count()
    with freeze_allocations(MIN_OBJECTS_TO_FREEZE):
        assert not gc.isenabled()
        made = [[number] for number in range(MIN_OBJECTS_TO_FREEZE)]
    assert gc.isenabled()
    assert gc.get_freeze_count() >= before + len(made)


def test_a_small_allocation_leaves_gc_enabled() -> None:
    with freeze_allocations(MIN_OBJECTS_TO_FREEZE - 1):
        assert gc.isenabled()


@pytest.mark.slow
@pytest.mark.parametrize(("objects", "are_kept"), [(10, False), (2 * MIN_OBJECTS_TO_FREEZE, True)])
def test_new_objects_are_excluded_from_gc_only_if_there_are_many_of_them(
    objects: int, are_kept: bool
) -> None:
    before = gc.get_freeze_count()
    with freeze_allocations():
        assert not gc.isenabled()
        made = [[number] for number in range(objects)]
    assert (gc.isenabled(), gc.get_freeze_count() >= before + len(made)) == (True, are_kept)


@pytest.fixture
def short_steps() -> Iterator[None]:
    """Tune the collector as the console does, with loaded objects frozen."""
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
    """A reference cycle, like an exception and the frame that caught it."""

    def __init__(self) -> None:
        self.itself = self


@pytest.mark.slow
@pytest.mark.usefixtures("short_steps")
def test_old_cyclic_garbage_is_eventually_collected() -> None:
    """The garbage of a closed connection has usually survived the young generations."""
    failure = Failure()
    seen = weakref.ref(failure)
    gc.collect(1)
    del failure
    assert seen() is not None
    kept = [[number] for number in range(600_000)]
    assert seen() is None
    del kept
