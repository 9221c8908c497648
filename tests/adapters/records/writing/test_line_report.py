"""The lines that a stopped producer reports, and the result of following its advice."""

import asyncio
import re
import subprocess
from pathlib import Path
from random import Random

import pytest

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.producer import Producer
from ktui.adapters.records.writing.buffered_writer import BufferedWriter
from ktui.adapters.records.writing.line_report import LineReport
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.records.writing.singly import put
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.patience import PROCESS_PATIENCE_S

LINES = range(1, 31)


@pytest.mark.parametrize("seed", range(12))
def test_advice_selects_exactly_the_lines_that_are_not_known_to_be_stored(seed: int, tmp_path: Path) -> None:
    (tmp_path / "my state").mkdir()
    chance = Random(seed)
    states = (
        ["stored"] * 5
        + chance.choices(["stored", "unwritten", "unknown"], k=seed)
        + ["unwritten"] * (25 - seed)
    )
    stored, unwritten, unknown = (
        [line for line in LINES if states[line - 1] == state] for state in ("stored", "unwritten", "unknown")
    )
    text = " ".join(LineReport.of(stored[-1], unwritten, unknown).saved(tmp_path / "my state").messages())
    (command,) = re.findall("`(.*)`", text)
    data = "".join(f"{line}\n" for line in LINES)
    selected = subprocess.check_output(
        ["sh", "-c", command], input=data, text=True, timeout=PROCESS_PATIENCE_S
    )
    assert [*map(int, selected.split())] == sorted(unwritten + unknown)
    assert ("duplicate" in text) is bool(unknown)


def test_advice_admits_its_duplicates_if_the_lines_cannot_be_saved(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    *_, advice = LineReport.of(9, [4], []).saved(tmp_path / "file").messages()
    assert advice.endswith("`tail -n +4`. That duplicates the stored records of lines 4 to 9.")


async def test_batch_in_flight_is_unknown_after_an_interruption(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = SimulatedCluster()
    is_stored = asyncio.Event()
    (log,) = cluster.create("orders")
    respond = cluster.respond

    async def withhold_response(broker, api, request, timeout_s):
        values = await respond(broker, api, request, timeout_s)
        if api == ApiKey.PRODUCE:
            is_stored.set()
            await asyncio.Event().wait()
        return values

    monkeypatch.setattr(cluster, "respond", withhold_response)
    writer = BufferedWriter(
        Producer(cluster.client, timeout_s=5), await BrokerAdmin(cluster.pool).topic("orders")
    )
    await put(writer, NewRecord(b"sent", number=1))
    await writer.send()
    await is_stored.wait()
    await put(writer, NewRecord(b"buffered", number=2))
    await writer.close()
    assert (log.values(), writer.line_report) == ([b"sent"], LineReport(2, unknown=(1,)))
