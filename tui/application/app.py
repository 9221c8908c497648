"""The main application, which displays the current cluster state and runs commands."""

import asyncio
import time
from collections.abc import Callable, Iterable
from dataclasses import replace
from datetime import tzinfo
from textwrap import shorten
from typing import Any, ClassVar, Final

from textual import events, on
from textual.app import ComposeResult, SystemCommand
from textual.binding import BindingType
from textual.command import Provider
from textual.geometry import Size
from textual.screen import Screen
from textual.timer import Timer
from textual.worker import Worker, WorkerState

from ktui.adapters.cluster.model import is_same_except_quorum
from ktui.adapters.common.running_work import interrupt_running_work, running_work
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.commands import BY_NAME, COMMANDS
from ktui.tui.actions.page_stack import Location, PageStack
from ktui.tui.actions.paths import location_path, parse_location
from ktui.tui.actions.resource_types import SAMPLE_COMMANDS
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.actions.screens import NUMBERED
from ktui.tui.application import startup_preview
from ktui.tui.application.availability import available_commands, disabled_reason
from ktui.tui.application.bindings import bindings, palette_entries
from ktui.tui.application.browser_tab import BEAT_INTERVAL_S, BrowserTab
from ktui.tui.application.command_line import completions, parse
from ktui.tui.application.dialog_mixin import DialogMixin
from ktui.tui.application.dispatch import CommandDispatcher
from ktui.tui.application.heartbeat import Heartbeat
from ktui.tui.application.history_pins import HistoryPins
from ktui.tui.application.notifications import show_interruptions
from ktui.tui.application.pinned_tail import PinnedTail, tail_segments
from ktui.tui.application.preload import preload_screens
from ktui.tui.application.redraw_schedule import RedrawSchedule
from ktui.tui.application.saved_commands import navigation_text
from ktui.tui.application.screenshot import save_screenshot
from ktui.tui.application.subject_line import SubjectLine
from ktui.tui.application.visible_topics import VisibleTopics
from ktui.tui.console.feed import FeedPort, PlayerPort
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.console.state import Clock, ConsoleState
from ktui.tui.console.state_mailbox import StateMailbox, UpdateThrottle
from ktui.tui.screen_names import ScreenName
from ktui.tui.text.header import header_segments
from ktui.tui.themes.saved_theme import save_theme
from ktui.tui.themes.themed_app import ThemedApp
from ktui.tui.tty import terminal, unexpected_errors
from ktui.tui.tty.web_address import AddressChanged
from ktui.tui.views import keys
from ktui.tui.views.messages import (
    Navigate,
    OffersChanged,
    ShowNotification,
    StateArrived,
    SubjectChanged,
    SwitchList,
    TaskFailed,
    TopicGone,
    VisibleRowsChanged,
)
from ktui.tui.views.pages import Pages
from ktui.tui.views.pin_changed import PinChanged
from ktui.tui.views.screen_menu import screen_menu_lines
from ktui.tui.views.tabs import ScreenTabs
from ktui.widgets.bars.command_bar import CommandBar
from ktui.widgets.bars.filter_bar import FilterBar
from ktui.widgets.bars.key_bar import KeyBar
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.forms.dialog import Dialog
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.text.cells import line
lazy from ktui.tui.application.help import open_help
lazy from ktui.tui.application.palette import CommandProvider, TopicProvider
lazy from ktui.tui.demo_hint import demo_hint
lazy from ktui.tui.dialogs.quitting import QuitDialog

MIN_SIZE: Final = Size(*startup_preview.MIN_TERMINAL_SIZE)
PRELOAD_DEADLINE_S: Final = 3.0
_PAST_POLL_S: Final = 0.2
TOO_SMALL: Final = (
    f"This window is too small. ktui needs at least {MIN_SIZE.width} x "
    f"{MIN_SIZE.height} (80 x 24 is recommended)."
)


def _load_command_provider() -> type[Provider]:
    """Import the palette's command provider lazily and return its class."""
    return CommandProvider


def _load_topic_provider() -> type[Provider]:
    """Import the palette's topic provider lazily and return its class."""
    return TopicProvider


class KtuiApp(DialogMixin, ThemedApp[None]):
    """The Textual application that shows the console for one live or replayed cluster.

    With `ticks=False`, no timers run and the caller advances time by calling `tick`.
    """

    CSS_PATH = "ktui.tcss"
    TITLE = "ktui"
    BINDINGS: ClassVar[list[BindingType]] = bindings()
    _unhandled_key: str | None = None
    _is_leaving = False
    COMMANDS = {_load_command_provider, _load_topic_provider}  # noqa: RUF012

    def __init__(
        self,
        feed: FeedPort,
        settings: ConsoleSettings,
        *,
        player: PlayerPort | None = None,
        clock: Clock = time.time,
        monotonic: Clock = time.monotonic,
        zone: tzinfo | None = None,
        ticks: bool = True,
    ) -> None:
        super().__init__(settings.appearance, screen_priority=feed.screen)
        self.state = ConsoleState(feed, settings, player=player, clock=clock, monotonic=monotonic, zone=zone)
        self.page_stack = PageStack(settings.initial_location)
        self.dispatch = CommandDispatcher(self)
        self.wants_another_cluster = False
        """Whether the application exited in order to switch clusters."""
        self._ticks = ticks
        self._heartbeat: Heartbeat | None = None
        self._mailbox = StateMailbox(self._signal_new_state, wakes_always=player is not None)
        self._throttle = UpdateThrottle()
        self._is_waiting = False
        self._preload_timer: Timer | None = None
        self._past_timer: Timer | None = None
        self._may_change = False
        self._mask_rules = settings.mask_rules
        self._redraw_schedule = RedrawSchedule(self.state.monotonic)
        self._visible_topics = VisibleTopics(self.state)
        self._pins = HistoryPins(self.state)
        self._tab = BrowserTab(self.open_url) if terminal.is_served() else None
        self.header = StatusLine(id="header")
        self.tab_bar = ScreenTabs()
        self.pages = Pages(self.state, self.page_stack.here)
        self._pinned_tail = PinnedTail()
        self._subject_line = SubjectLine()
        self._filtered_view = self.pages.view
        """The view that the filter bar applies to. The bar's messages can arrive after another view is shown."""
        self.filter_bar = FilterBar(
            accepts=lambda text: self._filtered_view.check_filter(text),
            complete=lambda text: self._filtered_view.filter_completions(text),
        )
        self.command_bar = CommandBar(self._complete)
        self._screen_menu = LinesPanel(id="screen-menu")
        self.key_bar = KeyBar()
        self._demo_hint = StatusLine(id="demo-hint") if settings.is_demo else None
        self.too_small = LinesPanel((line(TOO_SMALL),), wrap=True, id="too-small")

    def compose(self) -> ComposeResult:
        yield self.header
        yield self.tab_bar
        yield self.pages
        yield self._pinned_tail
        yield self._subject_line
        if self._demo_hint is not None:
            yield self._demo_hint
        yield self.filter_bar
        yield self.command_bar
        yield self.key_bar
        yield self._screen_menu
        yield self.too_small

    def on_mount(self) -> None:
        self.set_keymap(dict(self.state.settings.keymap))
        self.show_header()
        self.show_keys()
        self._heartbeat = Heartbeat(self, self._throttle) if self._ticks else None
        if self._tab is not None:
            self.set_interval(BEAT_INTERVAL_S, self._tab.beat)
            self.screen_change_signal.subscribe(self, lambda _: self.show_header(with_tabs=False))
        if linked_filter := self.page_stack.here.list_filter:
            self.pages.view.set_filter(linked_filter)
        # Start the feed after the first paint, so that a slow cluster does not delay the screen.
        self.call_after_refresh(self._start_feed)

    def _start_feed(self) -> None:
        """Start the cluster feed and schedule the preloading of the other screens."""
        self.state.feed.start(self._mailbox.put, self._notify_threadsafe)
        if not self.is_headless:
            self._preload_timer = self.set_timer(PRELOAD_DEADLINE_S, self._load_other_screens)

    def _load_other_screens(self) -> None:
        """Start importing the other screens in the background, at most once.

        This runs after the first table is drawn, or after a deadline if no table arrives.
        """
        if self._preload_timer is not None:
            self._preload_timer.stop()
            self._preload_timer = None
            preload_screens(self.screen_priority)

    def on_unmount(self) -> None:
        if self._heartbeat is not None:
            self._heartbeat.stop()
        self.state.past_traffic.stop()
        self.state.past_events.stop()
        self.state.memory.close()
        if not self.wants_another_cluster:  # The cluster list keeps using the feed.
            self.state.feed.stop(0)

    # Cluster state

    def _signal_new_state(self) -> None:
        """Notify the application that a new cluster state is waiting. This runs on the feed's thread."""
        self.post_message(StateArrived())

    @on(StateArrived)
    def _handle_new_state(self) -> None:
        """Apply the new cluster state now, or after a delay if updates are being throttled."""
        if self._throttle.seconds:
            if not self._is_waiting:
                self._is_waiting = True
                self.set_timer(self._throttle.seconds, self._apply_pending_state)
        else:
            self._apply_pending_state()

    def _apply_pending_state(self) -> None:
        """Take the pending cluster state, if any, and redraw the parts of the screen that it affects."""
        self._is_waiting = False
        arrived = self._mailbox.take()
        shown = self.state.cluster_state
        if arrived is None:
            return
        is_displayed = self.state.take(state := arrived.state)
        if self.state.settings.mask_rules != self._mask_rules:
            self._mask_rules = self.state.settings.mask_rules
            self.call_next(self._apply_masks)
        if not is_displayed:
            return
        if self._preload_timer is not None and state.snapshot.is_loaded:
            self.call_after_refresh(self._load_other_screens)
            self.call_after_refresh(self._load_earlier_events)
        if not is_same_except_quorum(shown.snapshot, state.snapshot):
            self.show_all()
        elif not state.is_same(replace(shown, snapshot=state.snapshot)):
            if arrived.is_only_later:
                self._redraw_schedule.mark_idle()
            elif not self._has_only_hidden_changes(shown, state):
                self._redraw_schedule.mark_drawn()
                self._redraw_live_values()
        elif self.state.player is not None:
            self.show_header()

    async def _apply_masks(self) -> None:
        """Replace the views, whose decoders have the masks from before the cluster was identified."""
        outdated = self.pages.forget_record_views()
        self.state.tail = None
        if self.pages.view in outdated:
            await self.show_place(self.page_stack.here)
        await self.pages.remove_children(outdated)

    def _has_only_hidden_changes(self, before: ClusterState, now: ClusterState) -> bool:
        """Return whether a state with the same metadata only brings response times that the view does not show.

        Such a state arrives just ahead of each second's rates, so every row would be built twice.
        """
        if self.pages.view.SHOWS_PROBES or self.state.player is not None:
            return False
        rest = replace(before, snapshot=now.snapshot, latency=now.latency)
        return now.is_same(rest) and now.latency.is_like(before.latency)

    def show_all(self) -> None:
        """Redraw the header and the current view after the cluster state or a display option has changed."""
        self._redraw_schedule.mark_drawn()
        self.show_header()
        self.pages.view.update_view()
        self.update_subscriptions()

    def show_header(self, *, with_tabs: bool = True) -> None:
        """Update the header, the pinned tail, the browser tab and, if `with_tabs` is set, the tab bar."""
        context = self.state.header_context(self.size.width)
        *facts, age = header_segments(self.state.snapshot, context)
        tail = tail_segments(self.state, self.size.width)
        self.header.show((*facts, *tail, age))
        self._pinned_tail.follow(self.state)
        for screen in self.screen_stack:
            if isinstance(screen, Dialog) and isinstance(screen.title_bar, StatusLine):
                screen.title_bar.show(self._dialog_title())
        if self._demo_hint is not None:
            self._demo_hint.show(demo_hint(self.state, self.page_stack))
        if self._tab is not None:
            self._tab.follow(
                context,
                self._linked_location,
                is_paused=self.state.is_paused,
                has_dialog=len(self.screen_stack) > 1,
            )
        if with_tabs:
            offered = available_commands(self, [BY_NAME[screen.name] for screen in NUMBERED])
            self.tab_bar.update_tabs(self.state, offered, self.page_stack.places)

    def make_title_bar(self) -> StatusLine:
        """Return the title bar for a new dialog, which `show_header` then updates."""
        return StatusLine(self._dialog_title())

    def _dialog_title(self) -> tuple[StatusSegment, ...]:
        """Return the header for a dialog. It always names the cluster, because the user is about to change it."""
        return header_segments(
            self.state.snapshot, self.state.header_context(self.size.width), keeps_name=True
        )

    def _show_prompt_keys(self) -> None:
        """Show the keys of the open prompt, or the words that complete the filter if there are any."""
        if not self.filter_bar.is_open:
            self.key_bar.show(keys.COMMAND_LINE_KEY_HINTS)
        elif words := " ".join(word for word, _ in self.filter_bar.completions):
            room = max(len(" …"), self.size.width - len("tab "))
            self.key_bar.show((("tab", shorten(words, room, placeholder=" …", break_on_hyphens=False)),))
        else:
            self.key_bar.show(self.pages.view.filter_hints())

    def show_keys(self) -> None:
        """Update the key bar with the keys that currently apply."""
        self._may_change = self.state.settings.may_change
        self._update_screen_menu()
        if self.filter_bar.is_open or self.command_bar.is_open:
            self._show_prompt_keys()
            return
        can_go_back = self.page_stack.can_go_back or self.state.settings.leads_back
        first = self.pages.view.priority_keys()
        keymap = self.state.settings.keymap
        offered = self.dispatch.offered()
        if self.state.snapshot.is_metadata_frozen:  # An election needs the controller, so do not suggest one.
            offered = frozenset(name for name in offered if not BY_NAME[name].needs_leaders)
        offered -= self.pages.view.premature_commands()
        self.key_bar.show(
            keys.key_bar_entries(
                offered,
                keymap,
                self.size.width,
                has_way_back=can_go_back,
                first=first,
                labels=self.pages.view.shown_keys(),
                is_locked=self.state.settings.lock.is_locked,
            )
        )

    @on(CommandBar.CommandEdited)
    def _update_screen_menu(self) -> None:
        """List the screens while the command line is open and empty."""
        is_shown = self.command_bar.is_open and not self.command_bar.text
        self._screen_menu.set_class(is_shown, "-open")
        if is_shown:
            screens = (
                screen
                for screen in SCREENS.values()
                if screen.help and disabled_reason(self, screen.command) is None
            )
            self._screen_menu.show(
                screen_menu_lines(
                    screens, self.state.cluster_state, self.state.settings.keymap, self.size.width
                )
            )
            self.command_bar.set_note(())

    @on(VisibleRowsChanged)
    def update_subscriptions(self) -> None:
        """Report to the feed which topics and groups are visible and which topics must retain their history."""
        self._visible_topics.follow(self.pages.view)
        if note := self._pins.follow(self.page_stack.places, self.pages.pinned_topics()):
            self.show_notification(note)

    def tick(self) -> None:
        """Run the once-per-second update: apply any pending state and refresh time-dependent text."""
        if not self._is_waiting:
            self._apply_pending_state()
        if not self._is_leaving:  # Otherwise the next screen or the exit reports them.
            show_interruptions(self)
        self._load_earlier_events()
        has_lock_changed = self.state.settings.may_change is not self._may_change
        if has_lock_changed:
            self.show_keys()
        if self._redraw_schedule.is_due() or has_lock_changed:
            self._redraw_live_values(with_tabs=has_lock_changed)
        else:
            self._pinned_tail.follow(self.state)

    def _load_earlier_events(self) -> None:
        """Show the saved runs and the past once they are loaded, and check again soon until then."""
        state = self.state
        if state.memory.poll():
            self.command_bar.prepend_history(state.memory.commands)
            self.show_all()
        if state.is_paused:
            return
        if state.past_events.poll(state.cluster_state):
            self.show_all()
        for notice in filter(None, (state.past_events.take_notice(), state.past_traffic.take_notice())):
            self.show_feedback(notice)
        if self._past_timer is not None:
            self._past_timer.stop()
        if self._ticks and state.past_events.is_loading:
            self._past_timer = self.set_timer(_PAST_POLL_S, self._load_earlier_events)

    def _redraw_live_values(self, *, with_tabs: bool = True) -> None:
        """Redraw rates, groups, events and times when the cluster metadata has not changed."""
        self.show_header(with_tabs=with_tabs)
        if not self.state.is_paused:
            self.pages.view.tick()
        self.update_subscriptions()

    def on_resize(self, event: events.Resize) -> None:
        # Textual's breakpoints would also set a class on each new screen that fits, and so restyle all its widgets.
        self.set_class(event.size.width < MIN_SIZE.width or event.size.height < MIN_SIZE.height, "-too-small")
        self.call_after_refresh(self.show_header)
        self.call_after_refresh(self.show_keys)
        self.call_after_refresh(self._fit_subject_line)

    def _fit_subject_line(self) -> None:
        self._subject_line.follow(self.pages.view.spelled_out_subject(), may_shrink=True)

    @on(SubjectChanged)
    def _show_subject(self) -> None:
        self._subject_line.follow(self.pages.view.spelled_out_subject())

    # Navigation

    async def show_place(self, place: Location) -> None:
        """Close the filter and command bars and display the view for a location."""
        if self.filter_bar.is_open:
            self.pages.view.retain_filter(self.filter_bar.text if self._has_filter else "")
            self.filter_bar.hide()
        self.command_bar.hide()
        await self.pages.show(place, self.page_stack.places)
        self._fit_subject_line()
        self.show_header()
        self.show_keys()
        # The visible rows are known only after the view has its size.
        self.call_after_refresh(self.update_subscriptions)

    @on(Navigate)
    async def _handle_navigate(self, event: Navigate) -> None:
        """Navigate to the location that a view requested."""
        await self.dispatch.go(event.place)

    @on(SwitchList)
    async def _handle_switch_list(self, event: SwitchList) -> None:
        text = self.pages.view.filter_text
        if event.is_tab:
            self.page_stack.switch_tab(event.place)
        await self.dispatch.go(event.place)
        self.pages.view.set_filter(text)

    @on(AddressChanged)
    async def _follow_address(self, event: AddressChanged) -> None:
        """Close any dialogs, and open the screen that the browser's Back or Forward leads to."""
        for dialog in reversed(self.screen_stack[1:]):
            await dialog.dismiss()
        place = parse_location(event.path)
        if place is not None and event.path != location_path(self._linked_location):
            self.page_stack.return_to(place)
            await self.dispatch.go(place)
            if not SCREENS[place.screen].starts_fresh:
                self.pages.view.set_filter(place.list_filter)
        if self._tab is not None:
            self._tab.followed += 1
            self.show_header()

    @property
    def _linked_location(self) -> Location:
        return self.pages.view.linked_location(self.page_stack.here)

    @on(ScreenTabs.Chosen)
    async def _handle_tab_chosen(self, event: ScreenTabs.Chosen) -> None:
        """Open the screen whose tab was chosen."""
        await self.dispatch.run(event.name)

    @on(TopicGone)
    async def _handle_topic_gone(self, event: TopicGone) -> None:
        await self.dispatch.leave_deleted_topic(event.name)

    @on(PinChanged)
    def _handle_pin_changed(self) -> None:
        self.show_header(with_tabs=False)
        self.show_keys()

    @on(OffersChanged)
    def _handle_offers_changed(self) -> None:
        """Update the key bar after the view's available commands have changed."""
        self.show_keys()

    # Commands

    async def action_run(self, name: str) -> None:
        """Run the named command in response to its key."""
        self.dismiss_refusals()
        if (
            borrower := self.pages.view.BORROWED_KEYS.get(name)
        ) and borrower in self.pages.view.offered_commands():
            name = borrower
        if name == "filter" and self.page_stack.here.screen == ScreenName.OVERVIEW:
            # The Overview has no list. What a user looks for there is in one of these.
            has_problems = self.state.problems.counted_problems
            await self.dispatch.go(Location(ScreenName.PROBLEMS if has_problems else ScreenName.TOPICS))
            self.pages.view.start_over()
            self.pages.view.set_filter("")
        if name == "filter" and not self._has_filter:
            # Open the bar anyway. Otherwise the letters typed next would run as commands.
            self.refuse("This screen has no filter.")
            self.open_filter()
        elif self.dispatch.handles_key(name):
            await self.dispatch.run(name)
        else:
            self.dispatch.explain_inactive_key(name)
        self.update_subscriptions()

    @property
    def _has_filter(self) -> bool:
        """Return whether the current view supports filtering."""
        return "filter" in self.pages.view.offered_commands()

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        """Disable command keys while the user is typing or a dialog is open, or if the key has another use here."""
        if action == "run":
            is_typing = self.filter_bar.is_open or self.command_bar.is_open
            name = str(parameters[0])
            return not (is_typing or self.has_dialog) and (
                name == "filter" or self.dispatch.handles_key(name) or not self._has_other_use(name)
            )
        return action != "command_palette" or not self.has_dialog

    def _has_other_use(self, name: str) -> bool:
        """Return whether the key of a command that does not apply moves the focus or runs another command."""
        if BY_NAME[name].comes_first and len(self.screen.focus_chain) > 1:
            return True
        keymap = self.state.settings.keymap
        bound = {
            command.name: set(keymap.get(command.name, command.keys).split(",")) - {""}
            for command in COMMANDS
        }
        return any(keys & bound[name] and self.dispatch.handles_key(other) for other, keys in bound.items())

    async def on_event(self, event: events.Event) -> None:
        """End the feed's rest on every key press and click, whichever widget takes it."""
        if isinstance(event, events.Key | events.MouseDown) and not event.is_forwarded:
            self.state.feed.end_rest()
        await super().on_event(event)

    def on_key(self, event: events.Key) -> None:
        """Arrange to explain a key on a page if no binding takes it. Textual checks the bindings after this."""
        is_typing = self.filter_bar.is_open or self.command_bar.is_open
        if not (is_typing or self.has_dialog) and (event.is_printable or event.key.startswith("ctrl+")):
            is_visible = event.is_printable and event.key != "space"
            self._unhandled_key = event.character if is_visible else event.key
            self.call_next(self._explain_unhandled_key)

    async def run_action(self, *args: Any, **kwargs: Any) -> bool:
        """Run the action of a binding, and note that its key was handled."""
        key = self._unhandled_key
        # An action that opens a dialog can trigger the pending explanation before it returns.
        self._unhandled_key = None
        if not (was_handled := await super().run_action(*args, **kwargs)):
            self._unhandled_key = key
        return was_handled

    def _explain_unhandled_key(self) -> None:
        if key := self._unhandled_key:
            self.show_feedback(
                f"No command is bound to {key} here. Press {self.state.key('help')} to list the keys."
            )

    @on(BigTable.Selected)
    def _explain_unopened_row(self) -> None:
        """Say why `enter` does nothing on a row that no view has opened."""
        if not self.has_dialog:
            self.dispatch.explain_inactive_key("open")

    async def action_quit(self) -> None:
        """Exit at the user's request, after a confirmation if that would interrupt running work."""
        self._confirm_leaving(lambda: self.leave(0), is_switch=False)

    def switch_cluster(self) -> None:
        """Leave for another cluster, after a confirmation if that would interrupt running work."""
        if self.state.settings.leads_back or not running_work():  # A replay only returns to its live console.
            self.leave_for_another()
        else:
            self._confirm_leaving(lambda: self.run_worker(self._interrupt_and_switch()), is_switch=True)

    async def _interrupt_and_switch(self) -> None:
        """Stop the running work, which nobody could follow from another cluster, and leave."""
        self._is_leaving = True
        await asyncio.to_thread(interrupt_running_work)
        self.leave_for_another()

    def _confirm_leaving(self, leave: Callable[[], object], *, is_switch: bool) -> None:
        """Call `leave` at once if no work is running, or else once the user has confirmed."""
        if not running_work():
            leave()
            return

        def on_answer(is_confirmed: bool | None) -> None:
            if is_confirmed:
                leave()

        if not isinstance(self.screen, QuitDialog):
            self.push_screen(
                QuitDialog(is_replay=self.state.player is not None, is_switch=is_switch), on_answer
            )

    def action_interrupt(self) -> None:
        """Exit with the exit code for an interrupt."""
        self.leave(terminal.INTERRUPTED_CODE)

    def leave(self, code: int) -> None:
        """Exit with the given code, and force the process to end if shutdown hangs."""
        if not self.is_headless:
            # Interrupted work turns the code 0 into an error when the process ends.
            terminal.schedule_forced_exit(code)
        self._is_leaving = True
        self.exit(return_code=code)

    def leave_for_another(self) -> None:
        """Exit and signal the caller to switch to another cluster."""
        self.wants_another_cluster = self._is_leaving = True
        self.exit()

    def switch_theme(self, theme: str) -> None:
        """Apply a theme and save it for the next start, or else show how to make it permanent."""
        self.apply_theme(theme)
        may_save = not (self.state.settings.appearance.is_theme_configured or terminal.is_served())
        if may_save and save_theme(theme):
            self.show_feedback(f"Theme: {theme}.")
        else:
            self.show_feedback(f'Theme: {theme}. To keep it, set theme = "{theme}" in config.toml.')

    def show_help(self) -> None:
        """Open the help page for the current view."""
        open_help(self, self.dispatch, self.pages.view, SCREENS[self.page_stack.here.screen].label)

    def capture_screen(self) -> None:
        """Save the screen as SVG and text files, and report the result."""
        self.show_feedback(save_screenshot(self, self.page_stack.here.screen, self.state.now()))

    def get_system_commands(self, screen: Screen[Any]) -> Iterable[SystemCommand]:
        return palette_entries(self.dispatch)

    def _complete(self, text: str) -> list[str]:
        """Return the completions for text typed in the command bar."""
        if text.startswith("sort "):
            lines = (f"sort {argument}" for argument in self.pages.view.sort_arguments())
            return [candidate for candidate in lines if candidate.startswith(text)]
        word, space, typed = text.partition(" ")
        if space and (arguments := self.pages.view.argument_completions(word, typed)):
            return [f"{word} {argument}" for argument in arguments]
        return completions(
            text,
            self.state.newest,
            may_change=self.state.settings.may_change,
            is_replay=self.state.player is not None,
            offered=SAMPLE_COMMANDS if self.state.has_records else (),
        )

    @on(CommandBar.CommandEntered)
    async def _handle_command_entered(self, event: CommandBar.CommandEntered) -> None:
        """Parse and run the typed command, and show an error if it is rejected."""
        try:
            entered = parse(event.text, self.state.newest)
            await self.dispatch.run_typed(entered)
            if (text := navigation_text(entered, self.state.newest.topics)) is not None:
                self.state.memory.note_command(text)
        except CommandError as error:
            self.refuse(str(error))
        self.show_keys()

    @on(CommandBar.CommandClosed)
    def _handle_command_closed(self) -> None:
        """Restore the key bar after the command bar closes."""
        self.show_keys()

    def open_filter(self) -> None:
        """Open the filter bar with the current view's filter text."""
        self._filtered_view = self.pages.view
        self.filter_bar.open(self._filtered_view.filter_prompt())
        self.show_keys()

    @on(FilterBar.FilterChanged)
    def _handle_filter_changed(self, event: FilterBar.FilterChanged) -> None:
        """Preview the filter on the view while the user types."""
        if self._filtered_view.is_shown and self._has_filter and not self._has_typed_ahead:
            self._filtered_view.preview_filter(event.text)
        if self.filter_bar.is_open:
            self._show_prompt_keys()

    @on(FilterBar.FilterClosed)
    def _handle_filter_closed(self, event: FilterBar.FilterClosed) -> None:
        """Apply the filter if the user accepted it, or cancel it otherwise."""
        if self._filtered_view.is_shown and self._has_filter:
            if event.kept:
                self._filtered_view.submit_filter(event.bar.text)
            else:
                self._filtered_view.cancel_filter()
        self.show_keys()

    # Notifications

    def _notify_threadsafe(self, message: str) -> None:
        """Queue a notification from another thread."""
        self.post_message(ShowNotification(message))

    @on(ShowNotification)
    def _handle_notification(self, event: ShowNotification) -> None:
        """Show the notification carried by the event."""
        if event.needs_attention:
            self.refuse(event.message, was_made=True)
        else:
            self.show_notification(event.message)

    @on(TaskFailed)
    def _handle_task_failed(self, event: TaskFailed) -> None:
        """Log an unexpected error from a view's task and notify the user."""
        self.show_notification(unexpected_errors.log_unexpected_error(event.error, "a view"))

    def on_worker_state_changed(self, event: Worker.StateChanged) -> None:
        """Log a failed worker's error and notify the user."""
        if event.state is WorkerState.ERROR and event.worker.error is not None:
            self.show_notification(
                unexpected_errors.log_unexpected_error(event.worker.error, event.worker.group)
            )
