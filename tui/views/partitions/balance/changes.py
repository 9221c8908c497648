"""Opens the dialogs that balance disks. Each command runs in a worker."""

import asyncio
from functools import partial

from ktui.adapters.changes.operations.balance import BalanceDisksOperation
from ktui.adapters.changes.operations.cancel_balance import CancelBalance
from ktui.adapters.changes.operations.resume_balance import ResumeBalanceOperation
from ktui.adapters.changes.reassignments.balance_request import (
    DEFAULT_TEXTS,
    RequestedSettings,
    settings_texts,
)
from ktui.adapters.changes.reassignments.batched.journal import MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import find_journal
from ktui.adapters.changes.reassignments.broker_rates import format_rate
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import ProblemKind
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.running_balance import RUNNING
from ktui.tui.dialogs.host import DialogFactory, DialogHost, show_change
from ktui.tui.dialogs.opening import show_change_form
from ktui.tui.problems.commands import DISK_RELIEF_PERCENT
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.text.formats import ids, number
from ktui.tui.views.messages import Navigate
from ktui.tui.views.partitions.balance.dialog import BalanceDialog, CancelBalanceDialog
lazy from ktui.adapters.live.connect import LiveCluster


async def balance(app: DialogHost, chosen: Selection) -> None:
    """Open the form for a new balance, or lead to the one that is running or unfinished.

    Marked brokers are offered as the destinations.
    """
    if app.state.feed in RUNNING:
        _show_progress(app)
        app.show_notification("A balance is already running.")
        return
    if (journal := await _find_unfinished(app)) is not None:
        await _offer_resume(app, journal)
        return
    if not app.state.newest.knows_topics:
        app.refuse("Topics have not been loaded yet, or you are not authorized to describe them.")
        return
    offered = dict(DEFAULT_TEXTS)
    if chosen.is_marked:
        offered["to_brokers"] = ids(broker.id for broker in chosen.resources_as(SelectedBroker))
    full = app.state.problems.of(ProblemKind.DISK_FULL)
    if any(100 * (problem.impact.used or 0) > DISK_RELIEF_PERCENT for problem in full):
        offered["below"] = str(DISK_RELIEF_PERCENT)
    await show_change_form(
        app, BalanceDisksOperation(), {}, "Balance disks", offered=offered, make_dialog=_dialog_factory(app)
    )


async def cancel(app: DialogHost, chosen: Selection) -> None:
    """Open the dialog that cancels the running or unfinished balance."""
    del chosen
    if await _find_unfinished(app) is None:
        app.show_notification("No balance is running or unfinished.")
    else:
        await show_change(
            app, CancelBalance(), "Cancel the balance", "Give up", make_dialog=CancelBalanceDialog
        )


async def _offer_resume(app: DialogHost, journal: MoveJournal) -> None:
    """Open the form that resumes a balance, filled in with its settings."""
    left = f"{number(len(journal.remaining))} of {counted(len(journal.moves), 'partition')} left"
    # The field stays empty, because a rate entered there would also raise a broker's lower rate.
    rate = journal.settings.throttle
    throttle = "no throttle" if rate is None else f"throttle {format_rate(rate)}"
    await show_change_form(
        app,
        ResumeBalanceOperation(),
        {},
        f"Resume the balance: {left}, {throttle}",
        offered=settings_texts(RequestedSettings().over(journal.settings)),
        make_dialog=_dialog_factory(app),
    )


async def _find_unfinished(app: DialogHost) -> MoveJournal | None:
    async def find(cluster: LiveCluster) -> MoveJournal | None:
        return await asyncio.to_thread(find_journal, cluster.operator.state_directory, cluster_id)

    cluster_id = app.state.newest.cluster_id
    return await run_on_feed(app.state.feed, find)


def _dialog_factory(app: DialogHost) -> DialogFactory:
    return partial(BalanceDialog, show_progress=partial(_show_progress, app))


def _show_progress(app: DialogHost) -> None:
    app.post_message(Navigate(Location(ScreenName.REASSIGNMENTS)))
