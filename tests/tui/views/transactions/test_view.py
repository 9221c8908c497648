"""Hanging and live transactions in the console: from their problems to their remedies with one key."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.transactions.model import TransactionsSnapshot
from ktui.adapters.transactions.poller import TransactionPoller
from tests.adapters.changes.scenarios import with_transactions
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import broker, kraft, topic
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool

pytestmark = pytest.mark.slow

SNAPSHOT = kraft([topic("orders", 2, brokers=(1,))], brokers=(broker(1),))


@asynccontextmanager
async def scanned(directory: Path, **settings: Any) -> AsyncIterator[tuple[Console, SimulatedCluster]]:
    """Run the console after a scan has found orders-0 hanging and orders-1 live, with `billing` waiting for both."""
    kafka = with_transactions(SimulatedCluster())
    executor = ChangeExecutor(
        kafka.admin, ConnectionConfig(), paths=ChangePaths(directory / "audit", directory / "deleted")
    )

    def publish(scan: TransactionsSnapshot) -> None:
        transactions = tuple(replace(transaction, groups=("billing",)) for transaction in scan.transactions)
        ui.feed.publish(transactions=replace(scan, transactions=transactions))

    poller = TransactionPoller(kafka.pool, lambda: SNAPSHOT, publish, timeout_s=1)
    cluster = SimpleNamespace(operator=executor, pool=SilentPool(), transactions=poller)
    async with console(SNAPSHOT, cluster=cluster, **settings) as ui:
        await poller.scan(only_suspects=True)
        await ui.until(lambda: "orders-0 has a hanging transaction" in ui.text)
        yield ui, kafka


async def confirm(ui: Console, key: str, plan_text: str, name: str, outcome: str) -> None:
    await ui.press(key)
    await ui.until(lambda: plan_text in ui.text)
    await ui.type(name)
    await ui.press("enter")
    await ui.until(lambda: outcome in ui.text)


async def test_hanging_transaction_can_be_aborted_from_the_problems_screen(tmp_path: Path) -> None:
    async with scanned(tmp_path) as (ui, kafka):
        await ui.press("5")
        await ui.until(lambda: "Affects  billing" in ui.text)
        assert "28 offsets held back" in ui.text
        await confirm(ui, "H", "will never see", "orders", "Aborted the transaction at offset 12")
        assert [api for api, _ in kafka.changes] == [ApiKey.WRITE_TXN_MARKERS]


async def test_abort_transaction_shortcut_on_the_overview_opens_the_transaction_list(
    tmp_path: Path,
) -> None:
    async with scanned(tmp_path) as (ui, _):
        await ui.press("H")
        await ui.until(lambda: "open since offset 12" in ui.text)


async def test_producer_that_blocks_a_group_can_be_fenced_from_the_problems_screen(tmp_path: Path) -> None:
    async with scanned(tmp_path) as (ui, _):
        blocked = Problem(ProblemKind.OPEN_TRANSACTION, ProblemSubject(group="billing"), Severity.AMBER)
        assert ui.feed.on_state is not None
        ui.feed.on_state(replace(ui.feed.state, problems=ProblemsSnapshot((blocked,))))
        await ui.press("5")
        await ui.until(lambda: "fence" in ui.keys)
        await confirm(ui, "ctrl+k", "fatal error", "payer", "Fenced payer")


async def test_console_offers_to_abort_a_transaction_only_if_it_is_hanging(
    tmp_path: Path,
) -> None:
    async with scanned(tmp_path) as (ui, kafka):
        await ui.press("5")
        await ui.until(lambda: "Affects" in ui.text)
        await ui.press("enter")
        await ui.until(lambda: "no transaction coordinator knows its producer" in ui.text)
        assert "1 hanging  1 live" in ui.text
        assert ("abort" in ui.keys, "fence" in ui.keys) == (True, False)
        await ui.press("down")
        await ui.until(lambda: "fence" in ui.keys)
        await ui.press("H")
        assert "abort" not in ui.keys
        assert "╭" not in ui.text
        kafka.set_open_transactions({})
        await ui.pass_time(11)
        await ui.until(lambda: "No open transactions." in ui.text)


async def test_advice_shows_the_command_to_type_if_aborting_a_transaction_has_no_shortcut(
    tmp_path: Path,
) -> None:
    async with scanned(tmp_path, keymap={"problems": "H", "abort-transaction": ""}) as (ui, _):
        await ui.press("H")
        await ui.until(lambda: "Affects" in ui.text)
        assert "Next: :abort-transaction" in ui.text


async def test_transaction_list_counts_a_transaction_that_spans_two_partitions_once(tmp_path: Path) -> None:
    async with scanned(tmp_path) as (ui, _):
        await ui.command("transactions")
        await ui.until(lambda: "1 live" in ui.text)
        scan = ui.app.state.cluster_state.transactions
        live = scan.transactions[-1]
        ui.feed.publish(transactions=replace(scan, transactions=(live, replace(live, partition=0))))
        await ui.until(lambda: "1 live  on 2 partitions" in ui.text)
