"""Remembers whether a send-back journal covers every run, so that resuming needs no search for other users' records.

Each run bumps the epoch of the topic's transactional ID. The file holds the producer ID and the last epoch of an
unbroken series of this journal's runs, beginning at epoch 0.
"""

from pathlib import Path

from ktui.adapters.common.state_directory import StateFile


def _file(journal: Path) -> StateFile[tuple[int, int]]:
    return StateFile(journal.with_suffix(".producer"), tuple[int, int])


def covers_all_runs(journal: Path, producer_id: int, epoch: int) -> bool:
    """Return whether every run up to this epoch used the journal."""
    return _file(journal).load() == (producer_id, epoch)


def note_run(journal: Path, producer_id: int, epoch: int) -> None:
    """Extend the series with a run that has obtained this epoch, unless another run came between."""
    if epoch == 0 or covers_all_runs(journal, producer_id, epoch - 1):
        _file(journal).save((producer_id, epoch))
