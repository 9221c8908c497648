"""The console's memory of one cluster, which is loaded and saved away from the UI thread."""

from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, wait
from pathlib import Path
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.events.event_group import EMPTY_TIMELINE, EventGroup, TimelineSnapshot
from ktui.tui.console.saved.fingerprint import Fingerprint
from ktui.tui.console.saved.history import Period, join_runs, with_history
from ktui.tui.console.saved.run import FieldChoice, Run, Sort, SortChoice
from ktui.tui.console.saved.store import RunStore
lazy from ktui.adapters.live.state_publisher import ClusterState

MAX_COMMANDS: Final = 100
MAX_FIELD_CHOICES: Final = 200
SAVE_INTERVAL_S: Final = 5.0
IDLE_SAVE_INTERVAL_S: Final = 60.0
"""The interval at which an unchanged run is saved, so that the gap after a killed console is not overstated."""
MAX_BYTES_PER_S: Final = 2_500
"""A large file is saved less often, so that a console writes at most about 200 MB a day."""
_EXIT_WAIT_S: Final = 1.0

type _Loaded = tuple[Sequence[Run], tuple[EventGroup, ...], tuple[Period, ...]]


class ConsoleMemory:
    """The events, commands and display choices of this run and earlier ones. Without a `root`, nothing is saved."""

    def __init__(self, root: Path | None, clock: Callable[[], float]) -> None:
        self._root = root
        self._clock = clock
        self._worker = ThreadPoolExecutor(1, "ktui-memory")
        self._cluster_id: str | None = None
        self._store: RunStore | None = None
        self._loading: Future[_Loaded] | None = None
        self._saving: Future[int] | None = None
        self._started_at = self._saved_at = 0.0
        self._has_changes = False
        self._live = EMPTY_TIMELINE
        self._snapshot = ClusterSnapshot()
        self.history: tuple[EventGroup, ...] = ()
        self.periods: tuple[Period, ...] = ()
        """When the earlier runs were watching this cluster."""
        self._joined = (EMPTY_TIMELINE, EMPTY_TIMELINE)
        self._sorts: dict[str, SortChoice] = {}
        self._sorts_to_restore: dict[str, Sort] = {}
        self._commands: dict[str, float] = {}
        self._fields: dict[str, FieldChoice] = {}

    def follow(self, state: ClusterState) -> None:
        """Note the newest events, and start loading the earlier runs once the cluster is identified."""
        snapshot = state.snapshot
        cluster_id = snapshot.cluster_id
        since = state.timeline.since
        if self._root is None or cluster_id is None or since is None:
            return
        if cluster_id != self._cluster_id:
            if not (snapshot.is_loaded and (snapshot.controller or snapshot.controller_reason)):
                return  # The fingerprints are compared with the topics and the quorum.
            if self._cluster_id is not None:  # The address now reaches another cluster.
                self._save(has_ended=True)
                since = max(since, self._clock())
                self._sorts = {}
                self._commands = {}
                self._fields = {}
            store = self._store = RunStore(self._root, cluster_id)
            self._cluster_id = cluster_id
            self._started_at = since
            self.history = ()
            self._loading = self._worker.submit(_load, store, since, snapshot)
        self._has_changes |= state.timeline is not self._live
        self._live = state.timeline
        if not snapshot.is_unanswered:  # A cluster is often stopped before its console.
            self._snapshot = snapshot

    def has_restored(self, cluster_id: str | None) -> bool:
        """Return whether `history` is final for a cluster."""
        return self._root is None or (cluster_id == self._cluster_id and self._loading is None)

    def poll(self) -> bool:
        """Save the run if that is due, and return whether the earlier runs have just been loaded."""
        if self._loading is not None:
            if not self._loading.done():
                return False
            loading = self._loading
            self._loading = None
            self._restore(*loading.result())
            return True
        interval_s = SAVE_INTERVAL_S if self._has_changes else IDLE_SAVE_INTERVAL_S
        if self._saving is not None:
            if not self._saving.done():
                return False
            size = 0 if self._saving.exception() else self._saving.result()
            interval_s = max(interval_s, size / MAX_BYTES_PER_S)
        if abs(self._clock() - self._saved_at) >= interval_s:
            self._save(has_ended=False)
        return False

    def close(self) -> None:
        """Save the run for the last time, without waiting long for a slow disk."""
        self._save(has_ended=True)
        if self._saving is not None:
            wait([self._saving], _EXIT_WAIT_S)

    def _restore(
        self, runs: Sequence[Run], history: tuple[EventGroup, ...], periods: tuple[Period, ...]
    ) -> None:
        """Adopt the latest choices of the earlier runs, except where the user has already made another."""
        self.history = history
        self._joined = (EMPTY_TIMELINE, EMPTY_TIMELINE)
        self.periods = periods
        choices = (item for run in runs for item in run.sorts.items())
        sorts = dict(sorted(choices, key=lambda item: item[1].chosen_at))
        self._sorts_to_restore = {
            table: choice.sort for table, choice in sorts.items() if choice.sort and table not in self._sorts
        }
        self._sorts = sorts | self._sorts
        used = (item for run in runs for item in run.commands.items())
        self._commands = dict(sorted(used, key=lambda item: item[1])) | self._commands
        chosen = (item for run in runs for item in run.fields.items())
        self._fields = dict(sorted(chosen, key=lambda item: item[1])) | self._fields

    def _save(self, *, has_ended: bool) -> None:
        if self._store is None:
            return
        self._saved_at = self._clock()
        self._has_changes = False
        commands = {text: self._commands[text] for text in self.commands}
        run = Run(
            self._started_at,
            self._saved_at,
            has_ended,
            self._live.groups,
            dict(self._sorts),
            commands,
            Fingerprint.of(self._snapshot),
            dict(sorted(self._fields.items(), key=lambda item: item[1])[-MAX_FIELD_CHOICES:]),
        )
        self._saving = self._worker.submit(self._store.save, run)

    def timeline(self, live: TimelineSnapshot) -> TimelineSnapshot:
        """Return the timeline with the events of earlier runs, as the same object until either changes."""
        if not self.history:
            return live
        if self._joined[0] is not live:
            self._joined = (live, with_history(live, self.history))
        return self._joined[1]

    @property
    def commands(self) -> list[str]:
        """Return the remembered commands, oldest first."""
        return sorted(self._commands, key=self._commands.__getitem__)[-MAX_COMMANDS:]

    def note_command(self, text: str) -> None:
        self._commands[text] = self._clock()
        self._commands = {each: self._commands[each] for each in self.commands}
        self._has_changes = True

    def note_fields(self, topic: str, fields: str) -> None:
        self._fields[topic] = FieldChoice(self._clock(), fields)
        self._has_changes = True

    def fields_for(self, topic: str) -> str:
        """Return the columns that the user chose for a topic's records, or an empty string."""
        choice = self._fields.get(topic)
        return "" if choice is None else choice.fields

    def note_sort(self, table: str, sort: Sort | None) -> None:
        self._sorts_to_restore.pop(table, None)
        self._sorts[table] = SortChoice(self._clock(), sort)
        self._has_changes = True

    def sort_to_restore(self, table: str) -> Sort | None:
        """Return the order that a table had in an earlier run, until the table is sorted in this one."""
        return self._sorts_to_restore.get(table)


def _load(store: RunStore, until: float, snapshot: ClusterSnapshot) -> _Loaded:
    runs = store.load()
    own = [run for run in runs if run.fingerprint.may_belong_to(snapshot)]
    return runs, join_runs(own, until), tuple((run.started_at, run.saved_at) for run in own)
