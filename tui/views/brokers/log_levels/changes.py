"""Opens the form that sets a log level, and makes sure that temporary levels are restored when the console exits."""

from dataclasses import replace
from functools import cache, partial
from typing import Final

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.log_level_timers import LogLevelTimers
from ktui.adapters.changes.operations.set_log_level import SetLogLevel, SetLogLevelOperation
from ktui.adapters.common.exit_hooks import before_exit
from ktui.tui.actions.selection import Selection
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.dialogs.opening import show_change_form
from ktui.tui.resources.loggers import SelectedLogger
from ktui.tui.text.sanitise import safe
from ktui.tui.tty import terminal
from ktui.tui.views.messages import ShowNotification
lazy from ktui.adapters.live.connect import LiveCluster

_OFFERED: Final = {"level": "DEBUG", "duration_ms": "10m"}


async def set_level(app: DialogHost, chosen: Selection) -> None:
    """Open the form that sets the level of the selected logger, or of all marked loggers."""
    logger = chosen.resource_as(SelectedLogger)
    if logger is None:
        app.refuse("No logger is selected.")
        return

    def report(message: str, is_failure: bool) -> None:
        app.post_message(ShowNotification(message, needs_attention=is_failure))

    async def prepare(cluster: LiveCluster, change: SetLogLevel) -> Change:
        """Connect the timers to this console. A level that is already temporary keeps its original level."""
        timers = cluster.log_level_timers
        timers.report = report
        _restore_on_exit(timers)
        timer = timers.pending.get(change.key)
        return change if timer is None else replace(change, original=timer.change.original)

    async def finish(change: SetLogLevel) -> Change:
        return await run_on_feed(app.state.feed, partial(prepare, change=change))

    each = [marked.values for marked in chosen.marked]
    subject = f"{len(each)} loggers" if len(each) > 1 else safe(logger.name)
    title = f"Set the log level of {subject} on broker {logger.broker}"
    await show_change_form(
        app, SetLogLevelOperation(), logger.values, title, offered=_OFFERED, finish=finish, each=each
    )


@cache
def _restore_on_exit(timers: LogLevelTimers) -> None:
    """Register, once for each cluster, the exit hook that restores its levels and prints the results."""
    before_exit(
        lambda: timers.finish_from_thread(lambda message: terminal.write_line(f"ktui: {safe(message)}"))
    )
