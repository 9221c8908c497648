"""One monitored cluster in the list: its feed, which polls slowly while no console is open on it, and its history."""

import asyncio
import logging
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import with_safeguards
from ktui.adapters.cluster.problems.brokers import check_cluster_unreachable
from ktui.adapters.common.errors import (
    AdapterError,
    AuthenticationError,
    PromptRequiredError,
    WrongClusterError,
)
from ktui.adapters.groups.first_read import unread_groups
from ktui.adapters.groups.poller import IDLE_STEP_S
from ktui.adapters.groups.schedule import MAX_CYCLE_S, MIN_CYCLE_S
from ktui.adapters.groups.snapshot import NO_INTEREST
from ktui.adapters.live.advice import with_advice
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.live.feed import Feed
from ktui.adapters.live.oneshot import TOPICS
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.watch.day import SAVE_INTERVAL_S, HealthHistory, read_health_history
from ktui.tui.clusters.summary import (
    HISTORY_STATES,
    INITIAL_POLL_S,
    NEEDS_LOGIN,
    ClusterHealth,
    ClusterSummary,
    health_from_problems,
    merge_watcher_history,
)
from ktui.tui.console.snoozed_problems import SnoozedProblems, default_snooze_path
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.profiles.connection import unattended_connection_config
from ktui.tui.profiles.profile import Profile
from ktui.tui.text.application_rate import split_produce_rate
from ktui.tui.text.header import stale_age

log = logging.getLogger(__name__)

PERIOD_S: Final = 10.0
"""The list's polling interval for data that a console polls every second."""
CONNECTORS_PACE: Final = 5.0
GROUP_CYCLE_PER_CLUSTER_S: Final = 3.0
"""The length of a group poll cycle for each cluster in the list. Reading groups is most of the list's cost."""
FIRST_RESPONSE_TIMEOUT_S: Final = 3.0
"""The time after which a cluster is shown as not responding, long before its requests time out."""
HISTORY_MINUTES: Final = 60
NOT_RESPONDING: Final = "not responding"
AUTHENTICATION_FAILED: Final = "authentication failed"
_UNREACHABLE: Final = (ClusterHealth.SILENT, ClusterHealth.NEEDS_LOGIN)


class WatchedCluster:
    """A cluster that is monitored in the background for the list, and whose feed a console can borrow.

    The UI thread uses it, except that `_handle_state` runs on the feed's thread.
    """

    def __init__(
        self, name: str, profile: Profile | None, on_update: Callable[[], None] = lambda: None
    ) -> None:
        """Create the cluster without connecting. `on_update` is called on any thread when its health changes."""
        self.name = name
        self.profile = profile
        self.feed: Feed | None = None
        self.among = 1
        """The number of clusters in the list."""
        self._on_update = on_update
        self._summary = ClusterSummary(name)
        self._failure: AdapterError | None = None
        self._snoozed = SnoozedProblems(default_snooze_path())
        self._rates_by_minute: dict[int, float] = {}
        self._began_at = time.monotonic()
        self._first_response_at: float | None = None
        self._is_lent = False
        self._is_slow = False
        self._wanted = NO_INTEREST
        self._watcher = HealthHistory()
        self._watcher_read_at: float | None = None
        self._feed_lock = threading.Lock()
        self._attempt_count = 0
        """A counter of connection attempts. An attempt is discarded if it finishes after a newer one starts, or
        after `close`.
        """

    def open(self) -> None:
        """Connect with the cluster's profile on a background thread, without prompting the user."""
        if self.profile is not None:
            self._attempt_count += 1
            self._failure = None
            self._began_at = time.monotonic()
            self._summary = replace(
                self._summary, health=ClusterHealth.CONNECTING, failure_label="", reason=""
            )
            work = partial(self._connect, self.profile, self._attempt_count)
            threading.Thread(target=work, name=f"open {self.name}", daemon=True).start()

    def _connect(self, profile: Profile, attempt: int) -> None:
        """Create and start the feed unless a newer attempt has begun. Save any error for display."""
        try:
            feed = Feed(unattended_connection_config(profile))
        except AdapterError as error:
            self._failure = error
        except Exception as error:  # An uncaught error on this thread would print over the screen.
            log.exception("%s could not be opened", self.name)
            self._failure = AdapterError(f"unexpected {type(error).__name__}; see the log")
        else:
            with self._feed_lock:
                if attempt == self._attempt_count:
                    self.start_feed(feed)
        self._on_update()

    def start_feed(self, feed: Feed) -> None:
        """Attach to a feed and start it."""
        self._attach(feed)
        feed.start(lambda state: None)

    def _attach(self, feed: Feed) -> None:
        """Make `feed` this cluster's feed, and subscribe to its states."""
        self.feed = feed
        self._failure = None
        self._began_at = time.monotonic()
        self._first_response_at = None
        self._is_slow = False
        self._wanted = NO_INTEREST
        feed.witness = partial(self._handle_state, feed)

        async def update_history(cluster: LiveCluster) -> None:
            """Update the history periodically, because an unresponsive cluster publishes no new states."""
            while True:
                await asyncio.sleep(SAVE_INTERVAL_S)
                self._handle_state(feed, cluster.publisher.state)

        feed.submit(update_history)

    def lend(self, feed: Feed) -> None:
        """Hand a feed over to a console, which polls at the full rate. A new feed replaces the current one."""
        with self._feed_lock:
            self._is_lent = True
        if feed is not self.feed:
            self.close()
            self._attach(feed)
        else:
            feed.set_group_interest(NO_INTEREST)
            feed.retry_now()
            feed.pace(1.0)

            async def restore_group_cycle(cluster: LiveCluster) -> None:
                """Restore the console's poll cycle for groups."""
                _set_group_cycle(cluster, MIN_CYCLE_S)

            feed.submit(restore_group_cycle)

    def take_back(self) -> None:
        """Take the feed back from a closed console: clear its visible topics and groups, and lock changes again."""
        feed = self.feed
        assert feed is not None
        target = with_safeguards(feed.cluster.target, feed.cluster_state.snapshot.cluster_id)
        if target.is_locked:
            feed.lock.lock()
        if target.via is not None:
            target.via.disable_prompts()
        feed.set_visible_topics(())
        feed.pin(())
        feed.set_group_interest(NO_INTEREST)
        self._snoozed = SnoozedProblems(default_snooze_path())
        self._is_lent = False
        self._is_slow = False
        self._wanted = NO_INTEREST
        feed.start(lambda state: None)

        async def handle_latest_state(cluster: LiveCluster) -> None:
            """Update the summary from the latest cluster state."""
            self._handle_state(feed, cluster.publisher.state)

        feed.submit(handle_latest_state)

    def refresh(self, *, with_login: bool) -> None:
        """Poll the cluster now.

        With `with_login`, also retry authentication that was rejected, or whose secret could not be obtained.
        """
        if (feed := self.feed) is not None:
            if with_login:
                feed.retry_now()
            feed.refresh()
        elif with_login and self._failure is not None:
            self.open()

    def close(self, limit_s: float = 0.0) -> None:
        """Stop the feed, waiting up to `limit_s` seconds, and discard any connection attempt in progress."""
        with self._feed_lock:
            self._attempt_count += 1
            feed = self.feed
            self.feed = None
        if feed is not None:
            feed.stop(limit_s)

    # Feed updates

    def _handle_state(self, feed: Feed, cluster_state: ClusterState) -> None:
        """Update the summary and history from a new state, adjust the polling rate and report health changes."""
        if feed is not self.feed:
            return
        now = time.time()
        before = self._summary
        problems = self._snoozed.apply_to(
            cluster_state.problems, cluster_state.snapshot.cluster_id or self.name
        )
        summary = _evaluate_health(replace(before, state=cluster_state, problems=problems), feed)
        worst = summary.worst
        if (state := HISTORY_STATES.get(summary.health)) is not None:
            problem_details = (None, None) if worst is None else (worst.key, problem_title(worst))
            summary = replace(summary, day=summary.day.with_observation(now, state, *problem_details))
        self._summary = summary = replace(summary, hour=self._update_hourly_rates(summary, now))
        if self._is_first_login_rejected(feed):
            self._give_up(feed)
            return
        is_back = before.health in _UNREACHABLE and summary.health not in _UNREACHABLE
        if is_back and self._is_slow and not self._is_lent:
            self._first_response_at = None
            self._is_slow = False
            feed.cluster.set_pace(1.0)
        if not self._is_lent and not self._is_slow:
            self._advance_initial_poll(feed, summary)
        if _headline_key(summary) != _headline_key(before):
            self._on_update()

    def _is_first_login_rejected(self, feed: Feed) -> bool:
        """Return whether authentication was rejected before the cluster ever responded, with no console open.

        Such credentials are not retried automatically, because many profiles may share an account that failures
        would lock.
        """
        is_refused = isinstance(feed.cluster.poll.last_error(), AuthenticationError)
        return is_refused and feed.heard_at() is None and self.profile is not None and not self._is_lent

    def _give_up(self, feed: Feed) -> None:
        """Stop the feed after rejected authentication, and save the error for display."""
        with self._feed_lock:
            if feed is self.feed and not self._is_lent:
                self._failure = feed.cluster.poll.last_error()
                self.feed = None
                feed.stop(0)
        self._on_update()

    def _update_hourly_rates(self, summary: ClusterSummary, now: float) -> tuple[float | None, ...]:
        """Record the current message rate, and return the rate for each minute of the last hour."""
        minute = int(now // 60)
        rate = split_produce_rate(summary.state.rates).by_applications if summary.is_responding else None
        if rate is not None:
            self._rates_by_minute[minute] = rate
        window = range(minute - HISTORY_MINUTES + 1, minute + 1)
        if len(self._rates_by_minute) > HISTORY_MINUTES:
            self._rates_by_minute = {
                index: value for index, value in self._rates_by_minute.items() if index in window
            }
        first = min(self._rates_by_minute, default=minute + 1)
        return tuple(self._rates_by_minute.get(index) for index in window if index >= first)

    def _advance_initial_poll(self, feed: Feed, summary: ClusterSummary) -> None:
        """Poll at a console's rate and load the first groups until everything has been read once, then slow down."""
        state = summary.state
        now = time.monotonic()
        if summary.health is ClusterHealth.CONNECTING:
            return
        self._first_response_at = self._first_response_at or now
        is_over = not summary.is_responding or now - self._first_response_at > INITIAL_POLL_S
        wanted = NO_INTEREST if is_over else unread_groups(state.groups)
        if wanted != self._wanted:
            self._wanted = wanted
            feed.set_group_interest(wanted)
        if is_over or (wanted.is_nothing and state.rates.per_s(CLUSTER) is not None):
            self._is_slow = True
            _slow_down(feed.cluster, self.among)

    # Summary for the list

    def summary(self, now: float) -> ClusterSummary:
        """Return the cluster's current summary, merged with the `ktui watch` history. `now` is in seconds since
        the epoch.
        """
        feed = self.feed
        summary = self._summary
        if feed is not None:
            summary = _evaluate_health(summary, feed)
            if (
                summary.health is ClusterHealth.CONNECTING
                and time.monotonic() - self._began_at > FIRST_RESPONSE_TIMEOUT_S
                and time.monotonic() - feed.cluster.pool.network.logged_in_at() > FIRST_RESPONSE_TIMEOUT_S
            ):
                summary = (
                    summary
                    if summary.state.snapshot.brokers_loaded
                    else _mark_unresponsive(summary, "no response yet")
                )
        elif self._failure is not None:
            summary = _mark_open_failed(summary, self._failure)
        source = self.profile if feed is None else feed.cluster.target
        summary = replace(
            summary,
            environment=None if source is None else source.environment,
            guard=self._write_protection_label(),
        )
        return merge_watcher_history(summary, self._read_watcher_history(), now)

    def _write_protection_label(self) -> str:
        """Return a label such as "read-only" or "changes locked", or an empty string if there is no protection."""
        if (feed := self.feed) is None:
            return ""
        target = with_safeguards(feed.cluster.target, feed.cluster_state.snapshot.cluster_id)
        if target.is_read_only:
            return "read-only"
        if target.is_locked:
            return "changes locked"
        return "changes UNLOCKED" if replace(target, allows_writes=False).is_locked else ""

    def _read_watcher_history(self) -> HealthHistory:
        """Return the 24-hour history that `ktui watch` recorded, rereading it periodically."""
        now = time.monotonic()
        is_due = self._watcher_read_at is None or now - self._watcher_read_at >= SAVE_INTERVAL_S / 3
        if self.profile is not None and is_due:
            self._watcher = read_health_history(self.profile.name)
            self._watcher_read_at = now
        return self._watcher

    @property
    def target(self) -> ConnectionConfig | None:
        """Return the connection config with which a console can open immediately, or None if the user must log
        in first.
        """
        if (feed := self.feed) is None:
            return None
        is_refused = isinstance(feed.cluster.poll.last_error(), AuthenticationError)
        return None if is_refused and self.profile is not None else feed.cluster.target


def _slow_down(cluster: LiveCluster, cluster_count: int) -> None:
    """Switch a cluster to the list's slow polling. Call this on the feed's thread.

    Healthy groups are polled in rotation, as if all clusters were one large cluster. Lagging groups are polled
    as usual.
    """
    cluster.set_pace(PERIOD_S)
    cluster.groups.pace = 1.0
    _set_group_cycle(cluster, min(max(GROUP_CYCLE_PER_CLUSTER_S * cluster_count, MIN_CYCLE_S), MAX_CYCLE_S))
    if cluster.connectors is not None:
        cluster.connectors.set_pace(CONNECTORS_PACE)


def _set_group_cycle(cluster: LiveCluster, cycle_s: float) -> None:
    """Set the minimum duration of one poll cycle over the cluster's groups."""
    cluster.groups.rounds.least_s = cycle_s
    cluster.groups.idle_step_s = IDLE_STEP_S * cycle_s / MIN_CYCLE_S


def _headline_key(summary: ClusterSummary) -> tuple[object, ...]:
    """Return what must be redrawn at once if it changes."""
    return summary.health, *(problem and problem.key for problem in (summary.leading, summary.worst))


def _evaluate_health(summary: ClusterSummary, feed: Feed) -> ClusterSummary:
    """Return the summary with its health derived from its problems and from whether the feed is still responding."""
    snapshot = summary.state.snapshot
    via = feed.cluster.target.via
    error = feed.cluster.poll.last_error()
    last_response_at = feed.heard_at()
    if error is not None and via is not None and via.needs_user_input:
        return _mark_open_failed(summary, PromptRequiredError(str(error)))
    if error is not None:
        failure = NOT_RESPONDING
        if error.kind.is_authentication or isinstance(error, WrongClusterError):
            failure = AUTHENTICATION_FAILED if error.kind.is_authentication else "wrong cluster"
        return _mark_unresponsive(summary, feed.last_error() or str(error), failure)
    if snapshot.is_unanswered:  # The cluster responds again, but its new state is not ready yet.
        return replace(summary, is_responding=False)
    if (fault := snapshot.listener_fault) is not None:
        return _mark_unresponsive(
            summary, fault.reason, problem_title(next(check_cluster_unreachable(snapshot)))
        )
    if last_response_at is not None and stale_age(time.monotonic() - last_response_at, PERIOD_S) is not None:
        return _mark_unresponsive(summary, "the cluster has stopped responding")
    are_topics_reported = snapshot.is_loaded or any(fault.what == TOPICS for fault in snapshot.faults)
    if not (snapshot.brokers_loaded and are_topics_reported) and summary.problems.worst is None:
        return replace(
            summary, health=ClusterHealth.CONNECTING, is_responding=False, failure_label="", reason=""
        )
    return replace(
        summary,
        health=health_from_problems(summary.problems),
        is_responding=True,
        failure_label="",
        reason="",
    )


def _mark_unresponsive(summary: ClusterSummary, reason: str, label: str = NOT_RESPONDING) -> ClusterSummary:
    """Return the summary marked as not responding, with the given reason."""
    return replace(
        summary, health=ClusterHealth.SILENT, is_responding=False, failure_label=label, reason=reason
    )


def _mark_open_failed(summary: ClusterSummary, error: AdapterError) -> ClusterSummary:
    """Return the summary marked as failed authentication, required authentication or an invalid profile,
    depending on `error`.
    """
    if isinstance(error, AuthenticationError):
        return _mark_unresponsive(summary, with_advice(error), AUTHENTICATION_FAILED)
    is_login = isinstance(error, PromptRequiredError)
    health, failure = (
        (ClusterHealth.NEEDS_LOGIN, NEEDS_LOGIN)
        if is_login
        else (ClusterHealth.BAD_PROFILE, "invalid profile")
    )
    return replace(summary, health=health, is_responding=False, failure_label=failure, reason=str(error))
