"""When a keytab is sent to the KDC. `tests/integration/test_kerberos.py` counts the attempts at a real one."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from ktui.adapters.client.authentication.keytab_tickets import KeytabTickets
from ktui.adapters.client.authentication.oauth import TokenError, TokenRejectedError


class Realm:
    """A KDC that issues tickets of 1,000 seconds, and a client with a keytab."""

    def __init__(self, keytab: Path) -> None:
        self.now = 0.0
        self.attempts = 0
        self.key = "first"
        self.is_up = True
        self.keytab = keytab
        keytab.write_text(self.key)
        self.tickets = KeytabTickets(str(keytab), self._kinit, lambda: self.now)

    def _kinit(self, cache: str) -> float:
        self.attempts += 1
        if not self.is_up:
            raise TokenError("Cannot contact any KDC")
        if self.keytab.read_text() != self.key:
            raise TokenRejectedError("Preauthentication failed")
        return 1_000

    def connect(self, now: float) -> set[object]:
        """Open several connections at once, and return the caches or error types that they get."""
        self.now = now
        with ThreadPoolExecutor(8) as threads:
            results = [threads.submit(self.tickets.cache) for _ in range(8)]
        return {type(result.exception()) if result.exception() else result.result() for result in results}


@pytest.fixture
def realm(tmp_path: Path) -> Realm:
    return Realm(tmp_path / "ops.keytab")


def test_connections_share_a_kerberos_ticket_that_is_replaced_before_it_expires(realm: Realm) -> None:
    [first] = realm.connect(0)
    assert (realm.connect(700), realm.attempts) == ({first}, 1)
    realm.connect(900)
    assert realm.tickets.cache() != first
    assert realm.attempts == 2


def test_rejected_keytab_is_not_used_again_until_the_file_changes_or_the_user_retries(realm: Realm) -> None:
    first = realm.connect(0)
    realm.key = "second"
    assert (realm.connect(900), realm.attempts) == (first, 2)
    realm.tickets.retry_now()  # The user refreshes a console that still works.
    realm.keytab.write_text("first")
    assert (realm.connect(1e6), realm.attempts) == ({TokenRejectedError}, 2)
    realm.tickets.retry_now()
    assert (realm.connect(1e6), realm.attempts) == ({TokenRejectedError}, 3)
    realm.keytab.write_text("second")
    assert (realm.connect(1e6), realm.attempts) == ({realm.tickets.cache()}, 4)


def test_an_unreachable_kdc_is_retried_after_a_pause(realm: Realm) -> None:
    realm.is_up = False
    assert (realm.connect(0), realm.attempts) == ({TokenError}, 1)
    realm.is_up = True
    assert (realm.connect(10), realm.attempts) == ({realm.tickets.cache()}, 2)
