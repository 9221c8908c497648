"""What ktui is for: the acceptance test of its core.

An operator opens the console on an ordinary production cluster, with KRaft or ZooKeeper, in a small or a large
terminal. Each test presses keys, reads the screen, and compares it with what an independent client sees.
"""

import re
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Event
from uuid import uuid4

import pytest
from confluent_kafka import Producer

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode
from tests.support.clients.independent import Librdkafka, becomes_true
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.catalogue import CLICKS, ORDERS, TELEMETRY
from tests.support.production.cluster import connection_options, production_cluster
from tests.support.production.witness import Witness
from tests.support.production.workload import Workload
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.core, pytest.mark.both_kinds]

CHANGES = {"refunds": ("stop", 60, 0), "scans": ("drop", 90, 30), "checkins": ("surge", 30, 90)}
"""The label of each topic whose traffic changes, and its messages per second before and after."""


def test_brokers_are_listed_and_the_controller_is_marked(console: Terminal, witness: Witness) -> None:
    console.press("2")

    def brokers() -> dict[int, str]:
        return {int(broker): address for broker, address in find(console, r"(\d+) +(\S+:\d+) +up ")}

    eventually(console, lambda: brokers() == witness.metadata().brokers)
    eventually(console, lambda: find(console, r"◆ +(\d+) +\S+:\d+") == [str(witness.controller())])


def test_each_partition_shows_its_leader_replicas_and_isr(console: Terminal, witness: Witness) -> None:
    enter(console, ":", f"topic {TELEMETRY.name}")

    def expected() -> list[tuple[str, ...]]:
        return [
            (str(index), str(each.leader), " ".join(map(str, each.replicas)), str(len(each.isr)))
            for index, each in sorted(witness.topic(TELEMETRY.name).items())
        ]

    eventually(console, lambda: find(console, r"^▌? +(\d+) +(\d)\*? +(\d \d \d) +(\d)/3 ") == expected())


def test_busy_topic_shows_its_rate_with_a_sparkline(console: Terminal, witness: Witness) -> None:
    def is_right(row: str) -> bool:
        shown = find(console, row)
        return bool(shown) and float(shown[0]) == pytest.approx(witness.rate(CLICKS), rel=0.15)

    sparkline = "[ ▁-█·]{7,}[▂-█]"  # The past stays blank if the brokers are too busy for a backfill.
    console.press("1")
    eventually(
        console, lambda: is_right(rf"{CLICKS.name} +(?:(?:new|started) \S+ (?:ago )? *)?(\d+) +{sparkline}")
    )
    console.press("3", "home")
    beside_mark = "[▁-█·]+[▂-█] (?:new|started) "  # The traffic began with the cluster.
    name = f"(?:{CLICKS.name}|web_clickstream…raw +started)"  # At 80 columns, the mark shortens the name.
    eventually(console, lambda: is_right(rf"{name} .* ok +(\d+) +(?:{sparkline}|{beside_mark})"))


def test_tail_by_key_shows_the_newest_records_of_only_that_key(console: Terminal, witness: Witness) -> None:
    key = "customer-1007"

    def records() -> list[tuple[int, int, str]]:
        rows = find(console, r"^▌? +[\d:.]{12} +(\d+) +([\d,]+) +(customer-\d+)")
        return [(int(partition), int(offset.replace(",", "")), shown) for partition, offset, shown in rows]

    def are_newest() -> bool:
        written = [(*position, key) for position in witness.positions(ORDERS, key)]
        shown = records()
        return shown == written[-max(5, len(shown)) :]

    enter(console, ":", f"tail {ORDERS.name}")
    eventually(console, records)
    enter(console, "/", f"key={key}")
    eventually(console, are_newest)


def test_topic_is_created_and_deleted_by_keyboard(console: Terminal, witness: Witness) -> None:
    name = f"prod.returns.{uuid4().hex[:8]}.v1"
    others = witness.metadata().topics
    console.press("3", "n")
    console.wait_for("Replication factor")
    console.paste(name)
    console.wait_for(f"> {name}")
    console.press("tab", "4")
    console.wait_for("> 4")
    console.press("ctrl+s")
    eventually(console, lambda: len(witness.topic(name)) == 4 and find(console, f"^{name}"))

    console.press("ctrl+d")
    console.wait_for("will be lost")
    console.paste(name)
    console.wait_for(f"> {name}")
    console.press("enter")
    console.wait_for(f"Deleted {name}")
    eventually(console, lambda: not witness.topic(name))
    assert others <= witness.metadata().topics


def test_new_console_shows_whose_traffic_changed_before_it_opened(
    new_console: Terminal, changed_at: int
) -> None:
    def are_marked() -> bool:
        rows = find(new_console, r"^▌? +(refunds|scans|checkins) +(stop|drop|surge)[a-z]* (\d+)m .*[▁-█]{8}")
        minutes = pytest.approx((time.time() - changed_at) / 60 - 0.5, abs=1)  # Ages are rounded down.
        shown = {name: (kind, int(age)) for name, kind, age in rows}
        return shown == {name: (kind, minutes) for name, (kind, _, _) in CHANGES.items()}

    eventually(new_console, are_marked)


def enter(console: Terminal, bar: str, text: str) -> None:
    """Open the command bar or the filter bar with its key, and submit the text."""
    console.press_and_wait(bar, lambda lines: lines[-2].startswith(bar))
    console.paste(text)
    console.wait_for(bar + text[:20])
    console.press("enter")


def find(console: Terminal, pattern: str) -> list:
    return re.findall(pattern, console.screen(), re.MULTILINE)


def eventually(console: Terminal, condition: Callable[[], object]) -> None:
    assert becomes_true(condition, SERVER_PATIENCE_S), console.screen()


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
    ],
)
def production(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sandbox]:
    directory = tmp_path_factory.mktemp("production")
    with production_cluster(request.param, directory) as sandbox, Workload(sandbox, seconds=1_800):
        yield sandbox


@pytest.fixture(scope="module")
def witness(production: Sandbox) -> Witness:
    return Witness(production)


@pytest.fixture(scope="module")
def changed_at(production: Sandbox) -> Iterator[int]:
    """Write the history of `CHANGES`, keep their traffic going, and provide the time of the change."""
    for name in CHANGES:
        Librdkafka(production.bootstrap_servers).create(name, 1, 1)
    producer = Producer({"bootstrap.servers": production.bootstrap_servers, "batch.num.messages": 100})
    changed_at = int(time.time()) - 300
    written_until = changed_at - 660
    is_over = Event()

    def catch_up() -> None:
        nonlocal written_until
        while written_until < time.time():
            for name, (_, before, after) in CHANGES.items():
                for _ in range(before if written_until < changed_at else after):
                    producer.produce(name, b"x", timestamp=1000 * written_until)
            written_until += 1
            if not written_until % 100:
                producer.flush(SERVER_PATIENCE_S)
        producer.flush(SERVER_PATIENCE_S)

    def keep_up() -> None:
        while not is_over.wait(0.1):
            catch_up()

    catch_up()
    with ThreadPoolExecutor(1) as threads:
        producing = threads.submit(keep_up)
        yield changed_at
        is_over.set()
        producing.result()


@pytest.fixture(scope="module")
def new_console(production: Sandbox, changed_at: int) -> Iterator[Terminal]:
    """Open Topics after the traffic has changed."""
    # The brokers share their cores with other tests, which would use up the budget. `test_history.py` checks that.
    program = (
        "from ktui.adapters.rates.past import pacing; from ktui.tui.cli import main;"
        f"pacing._AUTOMATIC_BUDGET_S = pacing._SLOW_FROM_S = {SERVER_PATIENCE_S}; main()"
    )
    command = [sys.executable, "-c", program, *connection_options(production), "--screen", "topics"]
    with Terminal(command, columns=80, rows=24) as console:
        yield console


@pytest.fixture(scope="module")
def consoles(production: Sandbox, new_console: Terminal) -> Iterator[dict[str, Terminal]]:
    """Open all terminals at once, so that the sparklines fill and `new_console` backfills during the other tests."""
    command = ktui(*connection_options(production))
    with Terminal(command, columns=80, rows=24) as small, Terminal(command, columns=160, rows=45) as large:
        yield {"80x24": small, "160x45": large}


@pytest.fixture(params=["80x24", "160x45"])
def console(request: pytest.FixtureRequest, consoles: dict[str, Terminal]) -> Terminal:
    consoles[request.param].wait_for("3/3 brokers")
    return consoles[request.param]
