import pytest

from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.client.connections.config import ConnectionConfig


def test_production_cluster_starts_locked_unless_writes_are_allowed() -> None:
    assert WriteLock.from_config(ConnectionConfig(environment="production")).is_locked
    assert not WriteLock.from_config(ConnectionConfig(environment="production", allows_writes=True)).is_locked
    assert not WriteLock.from_config(ConnectionConfig(environment="staging")).is_locked


@pytest.mark.parametrize(
    "word", ["Production", "PRODUCTION", " prod ", "Prd", "LIVE", "eu-prod", "prod_2", "EUprod", "usprd1"]
)
def test_cluster_starts_locked_if_its_environment_name_suggests_production(word: str) -> None:
    assert WriteLock.from_config(ConnectionConfig(environment=word)).is_locked


@pytest.mark.parametrize(
    "word",
    [
        "staging",
        "pre-prod",
        "preproduction",
        "preprod",
        "NonProd",
        "non-production",
        "reproduction",
        "",
        None,
    ],
)
def test_non_production_environments_are_not_locked(word: str | None) -> None:
    assert not WriteLock.from_config(ConnectionConfig(environment=word)).is_locked
    assert not WriteLock.from_config(ConnectionConfig()).is_locked


def test_production_cluster_locks_again_when_the_unlock_period_ends() -> None:
    now = [100.0]
    lock = WriteLock(is_locked=True, monotonic=lambda: now[0])
    assert (lock.is_locked, lock.remaining_s) == (True, None)
    lock.unlock(60)
    assert (lock.is_locked, lock.remaining_s) == (False, 60.0)
    now[0] += 59.9
    assert not lock.is_locked
    now[0] += 0.1
    assert (lock.is_locked, lock.remaining_s) == (True, None)


def test_locking_an_unlocked_cluster_takes_effect_immediately() -> None:
    lock = WriteLock(is_locked=False)
    assert lock.remaining_s is None
    lock.lock()
    assert lock.is_locked


@pytest.mark.parametrize(("for_s", "remaining_s"), [(0.5, 0.5), (500, 500), (-0.5, None)])
def test_lock_counts_down_to_its_deadline(for_s: float, remaining_s: float | None) -> None:
    lock = WriteLock(is_locked=False, monotonic=lambda: 100.0)
    lock.unlock(for_s)
    assert (lock.remaining_s, lock.is_locked) == (remaining_s, remaining_s is None)


def test_lock_holds_whatever_the_origin_of_the_clock() -> None:
    lock = WriteLock(is_locked=True, monotonic=lambda: -5.0)
    assert lock.is_locked
    lock.lock()
    assert lock.is_locked


def test_new_lock_does_not_inherit_the_state_of_an_open_one() -> None:
    assert WriteLock(is_locked=False).from_config(ConnectionConfig(environment="production")).is_locked
