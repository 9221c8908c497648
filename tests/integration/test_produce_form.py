"""Records written with the console's produce form on real clusters, verified with librdkafka."""

import json
import re
from pathlib import Path
from typing import Final

from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.produced_topics import OwnTopic, compacted_by_librdkafka, new_topic
from tests.support.programs.terminal import Terminal, ktui

WITHIN_S: Final = 60.0
NEXT_CHOICE: Final = "→"


def fill(terminal: Terminal, *fields: str) -> None:
    """Type into one field after the other, and send."""
    terminal.wait_for("Produce a record", WITHIN_S)
    for position, text in enumerate(fields):
        if position:
            terminal.press("tab")
        if text == NEXT_CHOICE:
            terminal.press("right")
        elif text:
            terminal.type(text)
            terminal.wait_for(text, WITHIN_S)
    terminal.press("ctrl+s")


def test_produce_form_writes_a_record_and_a_tombstone(cluster: Sandbox, tmp_path: Path) -> None:
    own_topic = new_topic(cluster, tmp_path)
    env = {"XDG_STATE_HOME": str(tmp_path)}
    command = ktui("-b", cluster.bootstrap_servers, "--screen", "tail", "--topic", own_topic.topic)
    with Terminal(command, columns=80, rows=24, env=env) as terminal:
        terminal.wait_for("New records will appear here.", WITHIN_S)
        terminal.wait_for("● OK", WITHIN_S)
        terminal.press("P")
        fill(terminal, "c42", "", '{"amount": 7}', "trace=abc", "9")
        terminal.wait_for("the topic has 4 partitions, 0 to 3", WITHIN_S)
        terminal.press("backspace", "3", "ctrl+s")
        terminal.wait_for(f"Written to {own_topic.topic}: partition 3, offset 0.", WITHIN_S)
        terminal.wait_for(lambda lines: any(re.search(r" 3 +0 +c42 ", line) for line in lines), WITHIN_S)
        terminal.press("P")
        terminal.wait_for("Resend a record", WITHIN_S)
        terminal.press("ctrl+n")
        fill(terminal, "c42", NEXT_CHOICE, "", "", "")
        terminal.wait_for("This key is in partition 3", WITHIN_S)
        terminal.press("3", "ctrl+s")
        terminal.wait_for("2 records: ", WITHIN_S)
    assert_written(own_topic)


def assert_written(own_topic: OwnTopic) -> None:
    records = own_topic.read()
    found = {(one.key, one.value, one.headers) for one in records}
    assert found == {(b"c42", b'{"amount": 7}', (("trace", b"abc"),)), (b"c42", None, ())}
    assert {one.partition for one in records} == {3}
    lines = [json.loads(line) for line in (own_topic.state / "ktui" / "audit.jsonl").read_text().splitlines()]
    assert [line["outcome"] for line in lines if line.get("outcome")] == ["done", "done"]


def test_produce_form_sends_a_tombstone_to_the_partition_that_holds_its_key(
    cluster: Sandbox, tmp_path: Path
) -> None:
    topic = compacted_by_librdkafka(cluster, tmp_path)
    live = next(
        one for one in topic.read() if partition_for_key("murmur2", one.key or b"", 4) != one.partition
    )
    assert live.key is not None
    command = ktui("-b", cluster.bootstrap_servers)
    with Terminal(command, columns=80, rows=24, env={"XDG_STATE_HOME": str(tmp_path)}) as terminal:
        terminal.wait_for("● OK", WITHIN_S)
        terminal.type(f":produce {topic.topic}")
        terminal.press("enter")
        fill(terminal, live.key.decode(), NEXT_CHOICE, "", "", "")
        terminal.wait_for(f"Written to {topic.topic}", WITHIN_S)
    assert [(one.key, one.partition) for one in topic.read() if one.value is None] == [
        (live.key, live.partition)
    ]
