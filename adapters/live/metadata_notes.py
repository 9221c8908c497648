"""Collects the doubts about the metadata behind a command's report, so that no report can omit them."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

lazy from ktui.adapters.client.confirmation.model import Confirmation
lazy from ktui.adapters.client.connections.config import ConnectionConfig


class MetadataNotes:
    """The notes about the last read of each cluster."""

    def __init__(self) -> None:
        self._by_cluster: dict[str, list[str]] = {}
        self._disputes: set[str] = set()

    def take(
        self,
        target: ConnectionConfig,
        confirmation: Confirmation,
        topics: Iterable[str],
        *,
        names_stale: bool,
    ) -> None:
        """Note why the brokers or these topics are not confirmed and, with `names_stale`, who was ignored."""
        doubts = [*filter(None, map(confirmation.doubt, (None, *topics)))]
        self._disputes.update(doubt.message for doubt in doubts if doubt.is_dispute)
        notes = (confirmation.stale_note if names_stale else None, *(doubt.message for doubt in doubts))
        self._by_cluster[target.name or str(target.bootstrap_servers[0])] = [
            *filter(None, dict.fromkeys(notes))
        ]

    def pop_disputes(self) -> list[str]:
        """Remove and return the notes which say that another broker may know more."""
        disputes = []
        for cluster, notes in self._by_cluster.items():
            disputes += [self._labelled(cluster, note) for note in notes if note in self._disputes]
            notes[:] = [note for note in notes if note not in self._disputes]
        return disputes

    def __iter__(self) -> Iterator[str]:
        for cluster, notes in self._by_cluster.items():
            yield from (self._labelled(cluster, note) for note in notes)

    def _labelled(self, cluster: str, note: str) -> str:
        return f"{cluster}: {note}" if len(self._by_cluster) > 1 else note


METADATA_NOTES: ContextVar[MetadataNotes | None] = ContextVar("metadata_notes", default=None)


@contextmanager
def collecting(notes: MetadataNotes) -> Iterator[None]:
    """Collect the notes of the clusters that the block opens."""
    token = METADATA_NOTES.set(notes)
    try:
        yield
    finally:
        METADATA_NOTES.reset(token)
