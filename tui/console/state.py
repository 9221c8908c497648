"""The state that all views share: the cluster state, the clock and the time format."""

import time
from collections.abc import Callable, Iterable
from datetime import tzinfo
from functools import cached_property
from uuid import UUID

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.adapters.connectors.model import ConnectorsSnapshot
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import Problem
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.tui.actions.resource_types import SAMPLE_COMMANDS
from ktui.tui.cells.rates import RateRenderer, shared_scale_max
from ktui.tui.console.feed import FeedPort, PlayerPort, RecordSource
from ktui.tui.console.past_events import PastEvents
from ktui.tui.console.past_traffic import PastTrafficSource
from ktui.tui.console.recordings import OpenedRecording
from ktui.tui.console.saved.memory import ConsoleMemory
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.console.snoozed_problems import SnoozedProblems, default_snooze_path
from ktui.tui.problems.verdict import MAX_TITLE_WIDTH, health_verdict
from ktui.tui.subject import Kind
from ktui.tui.text.header import HeaderContext, age_line, header_segments, stale_age
from ktui.tui.text.replay import replay_line
from ktui.tui.text.times import TimeFormatter
from ktui.tui.tty.charset import Charset
from ktui.tui.tty.terminal import is_served
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.lines.segments import required_width
from ktui.widgets.text.cells import Line
from ktui.widgets.text.labels import KNOWN_NAMES
lazy from ktui.tui.console.background_tail import BackgroundTail
lazy from ktui.tui.console.demo_records import DemoRecords

Clock = Callable[[], float]
PACE_STEP = 2.0
MIN_PACE = 0.25
MAX_PACE = 16.0


class ConsoleState:
    """The state shared by all views: the feed, the settings, the clock and the cluster state.

    It holds both the newest and the displayed cluster state, which differ only while the screen is paused.
    """

    def __init__(
        self,
        feed: FeedPort,
        settings: ConsoleSettings,
        *,
        player: PlayerPort | None = None,
        clock: Clock = time.time,
        monotonic: Clock = time.monotonic,
        zone: tzinfo | None = None,
    ) -> None:
        self.feed = feed
        self.player = player
        """The replay player, or None if the cluster is live."""
        self.wanted_past: OpenedRecording | None = None
        """The recording to replay next, if the console exits for that purpose."""
        self.settings = settings
        self.times = TimeFormatter(settings.uses_utc, zone)
        self._newest = self._shown = ClusterState()
        self.past_traffic = PastTrafficSource(feed, backfills=settings.backfills)
        self.has_common_scale = False
        """Whether all sparklines in a table share one scale."""
        self.pace = 1.0
        self.refreshes = 0
        """The number of full refreshes requested. Readers outside the feed compare it with the value that they
        last saw.
        """
        self.changes_done = 0
        """The number of changes made from this console. Row marks are cleared when their change completes."""
        self.schemas_met: set[tuple[int | UUID, str]] = set()
        """The (schema ID, topic) pairs of the records that the user has viewed."""
        self._snoozed = SnoozedProblems(
            default_snooze_path() if player is None and not is_served() else None, clock
        )
        remembers = settings.remembers and player is None
        self.memory = ConsoleMemory(default_state_directory() / "consoles" if remembers else None, clock)
        self.past_events = PastEvents(feed, settings, self.memory, is_live=player is None)
        self.tail: BackgroundTail | None = None
        """The tail that the Records screen opened last."""
        self._clock = clock if player is None else player.clock
        self.monotonic = monotonic
        self._paused_at: float | None = None
        self._last_response_before_pause: float | None = None

    def take(self, state: ClusterState) -> bool:
        """Store a new cluster state, and return whether it is displayed, which it is unless the screen is paused."""
        cluster_id = state.snapshot.cluster_id
        has_changed = cluster_id != self.newest.cluster_id or self.settings.lacks_advertisement(cluster_id)
        if self.player is None and cluster_id is not None and has_changed:
            self.settings = self.settings.for_cluster(cluster_id)
        self._newest = state
        self.memory.follow(state)
        self.past_traffic.backfill_if_due(state, self.clock_ms())
        if self.is_paused:
            return False
        self._show(state)
        return True

    def _show(self, state: ClusterState) -> None:
        """Display a cluster state, and make its topics and groups the names from which labels must differ."""
        KNOWN_NAMES.update(Kind.TOPIC, [chunk.names for chunk in state.snapshot.topics.chunks])
        listed = state.groups.listed
        if not listed or listed is not self._shown.groups.listed:
            KNOWN_NAMES.update(Kind.GROUP, [[group.name for group in listed]])
        self._shown = state

    @property
    def cluster_state(self) -> ClusterState:
        """Return the displayed cluster state."""
        return self._shown

    @property
    def newest(self) -> ClusterSnapshot:
        """Return the newest metadata snapshot, even while the screen is paused."""
        return self._newest.snapshot

    @property
    def newest_rates(self) -> RatesSnapshot:
        """Return the newest rates, even while the screen is paused."""
        return self._newest.rates

    @property
    def snapshot(self) -> ClusterSnapshot:
        """Return the displayed metadata snapshot. The rates, groups and timeline also come from the displayed state."""
        return self._shown.snapshot

    @property
    def rates(self) -> RatesSnapshot:
        return self.past_traffic.displayed_rates(self._shown)

    @property
    def groups(self) -> GroupsSnapshot:
        return self._shown.groups

    @property
    def timeline(self) -> TimelineSnapshot:
        return self.memory.timeline(self._shown.timeline)

    @property
    def timeline_with_past(self) -> TimelineSnapshot:
        """Return the timeline with the events that were read from before the console opened."""
        return self.past_events.timeline(self._shown.timeline) or self.timeline

    @property
    def connectors(self) -> ConnectorsSnapshot:
        return self._shown.connectors

    @property
    def problems(self) -> ProblemsSnapshot:
        """Return the displayed problems, with the snoozed ones marked."""
        snapshot = self._shown.snapshot
        return self._snoozed.apply_to(self._shown.problems, snapshot.cluster_id or self.settings.name)

    def snooze(self, problem: Problem, for_s: float | None = None) -> None:
        """Snooze a problem for `for_s` seconds, or toggle its snooze if no duration is given."""
        self._snoozed.toggle(problem, self._clock(), for_s)

    def snoozed_until(self, key: str) -> float:
        """Return the time when a problem's snooze expires, or infinity if it has no end time."""
        return self._snoozed.until(key)

    def rate_renderer(self, spark_width: int, keys: Callable[[], Iterable[RateKey]]) -> RateRenderer:
        """Return a renderer for the displayed rates. `keys` supplies the rows that share a scale, if that
        option is on.
        """
        top = shared_scale_max(self.rates, keys(), spark_width) if self.has_common_scale else None
        return RateRenderer(self.rates, spark_width, top)

    @property
    def glyphs(self) -> Glyphs:
        """Return the chart glyph set that the terminal supports: blocks or ASCII."""
        return Glyphs.BLOCKS if self.settings.appearance.charset is Charset.UNICODE else Glyphs.ASCII

    @property
    def is_paused(self) -> bool:
        return self._paused_at is not None

    def toggle_pause(self) -> None:
        """Freeze the displayed state, or resume and catch up with the newest state."""
        if self.is_paused:
            self._paused_at = None
            self._show(self._newest)
        else:
            self._paused_at = self._clock()
            self._last_response_before_pause = self.feed.heard_at()

    def now(self) -> float:
        """Return the current time in seconds since the epoch, or the time of the pause while the screen is paused."""
        return self._clock() if self._paused_at is None else self._paused_at

    @property
    def has_records(self) -> bool:
        """Return whether records can be read. A recording holds none, but the demo has samples."""
        return self.player is None or self.settings.is_demo

    @cached_property
    def records(self) -> RecordSource:
        """Return the source that tails, searches and counts read from."""
        if self.player is None or not self.settings.is_demo:
            return self.feed

        return DemoRecords(lambda: self.newest, self.player)

    def key(self, command: str) -> str:
        """Return the display form of a command's key, preferring the user's own binding."""
        return key_text(BY_NAME[command], self.settings.keymap)

    def hint(self, command: str) -> str | None:
        """Return the key to suggest for a command, or None if this replay or web view cannot run it."""
        if self.settings.is_for_visitor and BY_NAME[command].changes_cluster:
            return None
        is_sample = self.settings.is_demo and command in SAMPLE_COMMANDS
        is_missing = self.player is not None and BY_NAME[command].needs_cluster and not is_sample
        return None if is_missing else self.key(command)

    def clock_ms(self) -> int:
        """Return the current time in milliseconds since the epoch, even while paused. Typed relative times
        count from it.
        """
        return round(self._clock() * 1000)

    def refresh(self) -> None:
        """Reload all visible data, on the user's request or after a change."""
        self.refreshes += 1
        self.feed.refresh()

    def set_pace(self, factor: float) -> float:
        """Multiply the polling intervals by `factor`, within limits, and return their new multiple of the default."""
        self.pace = min(MAX_PACE, max(MIN_PACE, self.pace * factor))
        self.feed.pace(self.pace)
        return self.pace

    def header_context(self, width: int = 0) -> HeaderContext:
        """Return the header's data other than the snapshot: cluster name, lock state, data age, health and rates.

        The leading problem's title may use all the space that the rest leaves in a header of `width` cells.
        """
        context = self._header_context(width, MAX_TITLE_WIDTH)
        if width and self.problems.leading is not None:
            spare = width - required_width(header_segments(self.snapshot, context))
            if spare > 0:
                return self._header_context(width, MAX_TITLE_WIDTH + spare)
        return context

    @property
    def stale_s(self) -> float | None:
        """Return the age of the data if it is too old to count as current."""
        heard_at = None if self.is_paused else self.feed.heard_at()
        return None if heard_at is None else stale_age(self.monotonic() - heard_at, self.feed.period_s())

    def _header_context(self, width: int, title_width: int) -> HeaderContext:
        """Return the header's data, with the worst problem's title shortened to `title_width`."""
        heard_at = self.feed.heard_at()
        response_age_s = None if heard_at is None else self.monotonic() - heard_at
        period_s = self.feed.period_s()
        settings = self.settings
        return HeaderContext(
            name=settings.shown_name,
            environment=settings.environment,
            color=settings.color,
            is_read_only=settings.is_read_only and self.player is None,
            is_locked=settings.lock.is_locked,
            unlocked_s=settings.lock.remaining_s,
            age=self._age_line(response_age_s, period_s),
            verdict=health_verdict(
                self.snapshot,
                self.problems,
                times=self.times,
                now=self.now(),
                silence_s=self.stale_s,
                error=self.feed.last_error(),
                title_width=title_width,
            ),
            rates=self.rates,
            problems=self.problems.problems,
            width=width,
        )

    def _age_line(self, response_age_s: float | None, period_s: float) -> Line:
        """Return the header text for the age of the data, or for the playback position in a replay."""
        if self.player is not None:
            return replay_line(self.player.playing, self.now(), self.times)
        return age_line(response_age_s, period_s, paused_s=self._paused_data_age_s())

    def _paused_data_age_s(self) -> float | None:
        """Return the age of the frozen data in seconds, or None if the screen is not paused."""
        if self._paused_at is None:
            return None
        if self._last_response_before_pause is not None:
            return self.monotonic() - self._last_response_before_pause
        return self._clock() - self._paused_at
