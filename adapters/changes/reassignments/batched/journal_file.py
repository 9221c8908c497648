"""Finds, locks and writes the journal of a batched reassignment."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Iterator
from pathlib import Path
from typing import Final

from ktui.adapters.changes.reassignments.batched.advice import how_to_continue
from ktui.adapters.changes.reassignments.batched.journal import (
    CANCEL_COMMAND,
    RESUME_COMMAND,
    MoveJournal,
    journal_path,
)
from ktui.adapters.changes.reassignments.batched.journal_format import (
    decode_journal,
    encode_journal,
    encode_moves,
)
from ktui.adapters.changes.reassignments.rollback import save_rollback_file
from ktui.adapters.common.atomic_file import write_atomically
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import ConfigError, NothingToDoError, RequestError
from ktui.adapters.common.file_lock import try_lock
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.common.state_directory import (
    make_private_directory,
)

_LOCK_SUFFIX: Final = ".lock"
_STOP_SUFFIX: Final = ".stop"


class JournalLockedError(PreconditionError):
    """Raised when another process is running the cluster's journal."""

    def __init__(self) -> None:
        super().__init__(
            "ALREADY_RUNNING",
            "Nothing was changed: another ktui process is already reassigning partitions on this cluster. Wait "
            f"for it to finish, or stop it with: {CANCEL_COMMAND}",
        )


def find_journal(state_directory: Path, cluster_id: str | None) -> MoveJournal | None:
    """Read the journal of the cluster's unfinished run, or return None if there is none.

    This blocks, so call it in a thread. Raises ConfigError if the file is unreadable, damaged or too new.
    """
    return None if cluster_id is None else _read(journal_path(state_directory, cluster_id), cluster_id)


def unfinished_run_error(journal: MoveJournal) -> RequestError:
    """Return the error for starting a run while this one is unfinished."""
    text = (
        f"Nothing was changed: an earlier reassignment on this cluster is unfinished ({_remainder(journal)})."
    )
    return PreconditionError("UNFINISHED_RUN", f"{text} {how_to_continue()}")


async def unfinished_run_notes(state_directory: Path, cluster_id: str | None) -> tuple[str, ...]:
    """Return a note if the cluster has an unfinished run, or if its journal cannot be read."""
    try:
        journal = await asyncio.to_thread(find_journal, state_directory, cluster_id)
    except ConfigError as error:
        return (str(error),)
    if journal is None:
        return ()
    # Probing the lock to see whether the run is active could make a simultaneous resume fail.
    return (
        f"A balance or batched reassignment is unfinished ({_remainder(journal)}). If ktui is no longer running "
        f"it, run `{RESUME_COMMAND}`. To give up and restore the previous throttle rates, run `{CANCEL_COMMAND}`.",
    )


def _remainder(journal: MoveJournal) -> str:
    """Return a clause that says what is left of a run."""
    return (
        f"{len(journal.remaining):,} of {len(journal.moves):,} partitions remain"
        if journal.has_remaining
        else "its throttle may still be set"
    )


class JournalFile:
    """A journal that this process has locked. Its methods raise ConfigError if the file cannot be written."""

    def __init__(self, journal: MoveJournal) -> None:
        self.journal = journal
        self._encoded_moves = encode_moves(journal.moves)
        self._saved = b""

    async def save(self) -> None:
        """Write the journal to disk, unless it is unchanged."""
        await _finish_in_thread(self._write)

    async def delete(self) -> None:
        """Delete the journal, which ends the run."""
        with _writing(self.journal.path):
            await _finish_in_thread(lambda: self.journal.path.unlink(missing_ok=True))

    @property
    def should_stop(self) -> bool:
        """Return whether another process is waiting for the lock in order to abandon this run."""
        try:
            return self.journal.path.with_suffix(_STOP_SUFFIX).read_bytes() == self.journal.run_id.encode()
        except OSError:
            return False

    def _write(self) -> None:
        data = encode_journal(self.journal, self._encoded_moves)
        if data != self._saved:
            with _writing(self.journal.path):
                write_atomically(self.journal.path, data, mode=0o600)
            self._saved = data


@contextlib.asynccontextmanager
async def open_journal(journal: MoveJournal) -> AsyncIterator[JournalFile]:
    """Lock a journal and yield its current state, which may be newer than `journal`.

    A new journal is written, after its rollback file. Raises `JournalLockedError` if another process has the
    lock, RequestError if the cluster's journal is that of another run, and ConfigError if a file is unusable.
    """
    with contextlib.ExitStack() as stack:
        with _writing(journal.path):
            make_private_directory(journal.path.parent)
            # The lock file is never deleted, because two processes could then lock different files.
            lock = stack.enter_context(journal.path.with_suffix(_LOCK_SUFFIX).open("w"))
            if not try_lock(lock.fileno()):
                raise JournalLockedError
            journal.path.with_suffix(_STOP_SUFFIX).unlink(missing_ok=True)
        file = await asyncio.to_thread(_load, journal)
        await file.save()
        yield file


@contextlib.contextmanager
def stop_request(journal: MoveJournal) -> Iterator[None]:
    """Ask the process that has locked the journal to release it, for as long as the context is active."""
    marker = journal.path.with_suffix(_STOP_SUFFIX)
    with _writing(marker):
        marker.write_bytes(journal.run_id.encode())
    try:
        yield
    finally:
        with contextlib.suppress(OSError):
            marker.unlink()


def _load(journal: MoveJournal) -> JournalFile:
    """Return the stored state of a journal, or a copy of a new journal once its rollback file is saved."""
    stored = _read(journal.path, journal.cluster_id)
    if stored is not None and stored.run_id != journal.run_id:
        raise unfinished_run_error(stored)
    if stored is not None:
        return JournalFile(stored)
    if not journal.is_new:
        raise NothingToDoError("Nothing to do: the reassignment has ended in the meantime.")
    try:
        save_rollback_file(journal.rollback_path, {move.partition: move.before for move in journal.moves})
    except OSError as error:
        raise ConfigError(
            f"Nothing was reassigned: cannot save the rollback file {journal.rollback_path}: {error.strerror}."
        ) from None
    return JournalFile(
        MoveJournal(
            path=journal.path,
            cluster_id=journal.cluster_id,
            run_id=journal.run_id,
            created_at=journal.created_at,
            moves=journal.moves,
            settings=journal.settings,
            rollback_path=journal.rollback_path,
            is_new=True,
            drained_broker=journal.drained_broker,
            is_full_drain=journal.is_full_drain,
        )
    )


def _read(path: Path, cluster_id: str) -> MoveJournal | None:
    try:
        journal = decode_journal(path.read_bytes(), path)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise ConfigError(f"Cannot read the reassignment journal {path}: {error.strerror}.") from None
    if journal.cluster_id != cluster_id:
        raise ConfigError(
            f"The reassignment journal {path} belongs to cluster {journal.cluster_id}, not {cluster_id}. "
            "Move the file out of that directory."
        )
    return journal


@contextlib.contextmanager
def _writing(path: Path) -> Iterator[None]:
    """Translate an OSError to a ConfigError that names the journal."""
    try:
        yield
    except OSError as error:
        raise ConfigError(f"Cannot write the reassignment journal {path}: {error.strerror}.") from None


async def _finish_in_thread(work: Callable[[], None]) -> None:
    """Run blocking work in a thread, and wait for it even when cancelled, so that no write outlives the lock."""
    task = asyncio.ensure_future(asyncio.to_thread(work))
    try:
        await shielded(task)
    finally:
        await asyncio.gather(task, return_exceptions=True)
