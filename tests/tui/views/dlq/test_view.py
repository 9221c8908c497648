"""The dead-letter screen, on in-memory logs."""

from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.tui.views.records.tail.read_options import create_decoder
from tests.adapters.changes.scenarios import DLQ, with_dead_letters
from tests.support.clients.dead_letters import quarkus_headers, spring_headers
from tests.support.clusters.simulated import records
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.records import record
from tests.tui.builders import small, topic
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool

pytestmark = pytest.mark.slow

ORDER = b'{"card": "4111", "order": 7}'


@pytest.fixture
def kafka() -> SimulatedCluster:
    """Return two Spring dead-letter records with their originals. The newer one differs from its original."""
    kafka = with_dead_letters(SimulatedCluster(), 0)
    for offset, original in enumerate((ORDER, ORDER.replace(b" ", b""))):
        kafka.append(("orders", 1), b"c42", original)
        kafka.append(
            (DLQ, 0), b"c42", ORDER, spring_headers("orders", 1, offset, "a.Unknown", "no \x1b[2Jcustomer 42")
        )
    return kafka


def open_console(
    kafka: SimulatedCluster, directory: Path, **settings: Any
) -> AbstractAsyncContextManager[Console]:
    operator = ChangeExecutor(
        kafka.admin, ConnectionConfig(), paths=ChangePaths(directory / "audit", directory)
    )
    snapshot = replace(small(), topics=TopicMap.of([topic("orders"), topic(DLQ)]))
    return console(snapshot, cluster=SimpleNamespace(operator=operator, pool=SilentPool()), **settings)


async def test_only_the_dead_letter_that_was_redriven_is_labelled_as_sent_back(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with open_console(kafka, tmp_path) as ui:
        await ui.press("3", "down")
        await ui.until(lambda: f"{DLQ}  dead-letter topic" in ui.text)
        await ui.press("Q")
        await ui.until(lambda: "Original  orders-1 at 1" in ui.text)
        assert "2 dead letters, 1 cause" in ui.text
        assert "Differences: value" in ui.text
        assert "\x1b" not in ui.text
        await ui.press("enter", "down")
        await ui.until(lambda: "Original  orders-1 at 0" in ui.text)
        assert "Differences" not in ui.text
        await ui.press("K")
        await ui.until(lambda: "dead letter 0:0" in ui.text)
        await ui.press("tab", "backspace", "0", "ctrl+s")
        await ui.until(lambda: "Sends 1 dead letter" in ui.text)
        await ui.press("y", "e", "s", "enter")
        await ui.until(lambda: len(kafka.read("orders")) == 3)
        await ui.until(lambda: "Sent 1 dead letter" in ui.text)
        await ui.pass_time(5)
        await ui.until(lambda: "sent back" in ui.line_with("orders-1 at 0"))
        assert "pending" in ui.line_with("orders-1 at 1")


@pytest.mark.parametrize("masked", ["orders", DLQ])
async def test_dead_letter_field_is_masked_if_either_the_source_topic_or_the_dlq_has_a_mask_rule(
    kafka: SimulatedCluster, tmp_path: Path, masked: str
) -> None:
    async with open_console(kafka, tmp_path, mask_rules=(MaskRule(masked, ".card"),)) as ui:
        await ui.press("Q", "enter")
        await ui.until(lambda: "Original" in ui.text)
        assert ui.text.count('": "***"') + ui.text.count('":"***"') == 2
        assert "no rows" not in ui.text
        assert "4111" not in ui.text
        dead_letter = record(topic=DLQ, value=ORDER, headers=spring_headers("orders", 1, 0, "X", "no"))
        in_the_tail = create_decoder(ui.app.state.settings, lambda: None).read_part(
            dead_letter, RecordPart.VALUE
        )
        assert in_the_tail.text == '{"card":"***","order":7}'


async def test_dead_letter_key_is_masked_if_any_of_its_source_topics_masks_keys(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    kafka.topics[DLQ][0].batches.clear()
    headers = (*spring_headers("orders", 0, 9, "X", "no"), *spring_headers("payments", 0, 0, "X", "no"))
    kafka.append((DLQ, 0), b"secret", ORDER, headers)
    async with open_console(kafka, tmp_path, mask_rules=(MaskRule("payments", part=RecordPart.KEY),)) as ui:
        await ui.press("3", "down", "Q")
        await ui.until(lambda: "several source topics: orders, payments" in ui.text)
        assert "SQLException  *** (in X: ***)" in ui.text
        await ui.press("enter")
        await ui.until(lambda: "pending" in ui.text)
        assert "secret" not in ui.text


async def test_dlq_screen_offers_no_redrive_if_the_topics_records_are_not_dead_letters(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with open_console(kafka, tmp_path) as ui:
        await ui.press("colon")
        await ui.type("dlq orders")
        await ui.press("enter")
        await ui.until(lambda: "are not dead letters" in ui.text)
        assert "send back" not in ui.keys


async def test_masked_value_does_not_leak_through_a_quarkus_dead_letter_header(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    kafka.topics[DLQ][0].batches.clear()
    headers = (*quarkus_headers("orders", 1, 0, "X", "no"), ("deserialization-failure-data", b"4111"))
    kafka.append((DLQ, 0), b"c42", ORDER, headers)
    async with open_console(kafka, tmp_path, mask_rules=(MaskRule("orders", ".card"),)) as ui:
        await ui.press("Q", "enter")
        await ui.until(lambda: "Original" in ui.text)
        assert "4111" not in ui.text


async def test_dead_letter_timestamp_in_nanoseconds_is_shown_as_unknown(
    kafka: SimulatedCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(records, "NOW_MS", records.NOW_MS * 1_000_000)
    kafka.topics[DLQ][0].batches.clear()
    kafka.append((DLQ, 0), b"c42", ORDER, spring_headers("orders", 1, 0, "X", "no"))
    async with open_console(kafka, tmp_path) as ui:
        await ui.press("Q", "enter")
        await ui.until(lambda: "time unknown" in ui.text)
        await ui.press("enter")
        await ui.until(lambda: "1 dead letter with cause" in ui.text and "pending" in ui.text)


async def test_dlq_shortcut_returns_from_the_record_list_to_the_list_of_failure_causes(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with open_console(kafka, tmp_path) as ui:
        await ui.press("3", "down", "Q")
        await ui.until(lambda: "2 dead letters, 1 cause" in ui.text)
        await ui.press("enter")
        await ui.until(lambda: "dead letters with cause" in ui.text)
        await ui.press("Q")
        await ui.until(lambda: "2 dead letters, 1 cause" in ui.text)


async def test_only_dead_letters_with_the_selected_failure_causes_are_redriven(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    for offset, error in enumerate(("b.Timeout", "c.Invalid"), 2):
        kafka.append(("orders", 1), error.encode(), ORDER)
        kafka.append((DLQ, 0), error.encode(), ORDER, spring_headers("orders", 1, offset, error, "failed"))
    async with open_console(kafka, tmp_path) as ui:
        await ui.command(f"dlq {DLQ}")
        await ui.until(lambda: "4 dead letters, 3 causes" in ui.text)
        await ui.press("j", "space", "space", "K")
        await ui.until(lambda: "Send back 2 causes" in ui.text)
        await ui.press("ctrl+s")
        await ui.until(lambda: "Sends 2 dead letters" in ui.text)
        await ui.press("y", "e", "s", "enter")
        await ui.until(lambda: ui.app.state.changes_done == 1)
        resent = [sent.key for sent in kafka.read("orders")[4:]]
        assert resent == [b"b.Timeout", b"c.Invalid"]


async def test_dead_letter_screen_shows_an_unsupported_read_as_a_note(
    kafka: SimulatedCluster, tmp_path: Path
) -> None:
    async with open_console(kafka, tmp_path) as ui:
        await ui.press("3", "down")
        await ui.until(lambda: f"{DLQ}  dead-letter topic" in ui.text)
        kafka.disable(ApiKey.FETCH)
        await ui.press("Q")
        await ui.until(lambda: "This server does not report: dead letters" in ui.text)
        assert "could not be read to the end" not in ui.text
