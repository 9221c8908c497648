"""Decoder commands, run as real processes."""

import asyncio
import json
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import TEXT_FORMATS
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.common.masking import MASK, MaskRule
from ktui.adapters.records.decoding import command
from ktui.tui.cli.records.decoding import create_decoder
from ktui.tui.profiles.decoder_table import parse_decoder_commands
from ktui.tui.profiles.table import ConfigTable
from tests.support.searches import offsets, search
from tests.tui.scripted_tail import record

REVERSE = """
import base64, json, os, sys
for line in sys.stdin:
    text = base64.b64decode(line).decode()[::-1]
    print("" if text == "?" else json.dumps({"text": text, "pid": os.getpid()}), flush=True)
"""
Profile = Callable[..., ConnectionConfig]


@pytest.fixture
def profile(tmp_path: Path) -> Iterator[Profile]:
    table = ConfigTable(
        {"decoders": {"ord*": [sys.executable, "-S", "decode.py"]}}, (), str(tmp_path / "config.toml"), ""
    )
    commands = parse_decoder_commands(table)

    def create(script: str, *masks: MaskRule) -> ConnectionConfig:
        (tmp_path / "decode.py").write_text(script)
        return ConnectionConfig(decoder_commands=commands, mask_rules=masks)

    yield create
    command.shared_process(commands[0]).stop()


@pytest.mark.slow
async def test_decoder_command_is_started_only_once_for_searching_and_displaying_records(
    profile: Profile,
) -> None:
    target = profile(REVERSE)
    records = [record(n, value=value) for n, value in enumerate([b"cba", b"?", None, b"\n" * 300_000])]
    for text in (".text = abc", "abc"):
        run = await search(text, records, TEXT_FORMATS, target)
        assert offsets(run) == [0]
        assert run.view().hints[0].startswith("1 value ")
    decoder = create_decoder(target)
    changed = asyncio.Event()
    new = record(9, value=b"wen")
    decoder.on_change = changed.set
    assert decoder.read_part(new, RecordPart.VALUE).note
    await changed.wait()
    first, second = (json.loads(decoder.read_part(each, RecordPart.VALUE).text) for each in (records[0], new))
    assert second == {"text": "new", "pid": first["pid"]}


@pytest.mark.slow
async def test_masks_apply_to_decoder_command_output(profile: Profile) -> None:
    decoder = create_decoder(profile(REVERSE, MaskRule("orders", ".text")))
    records = [record(0, value=b"secret"), record(1, value=b"?")]
    await decoder.prepare(records)
    decoded, undecoded = (decoder.read_part(each, RecordPart.VALUE) for each in records)
    assert (json.loads(decoded.text)["text"], decoded.shows_bytes, undecoded.text) == (MASK, False, MASK)


@pytest.mark.parametrize(
    ("script", "reason"),
    [
        ("raise SystemExit('no such codec')", r"status 1 \(no such codec\)"),
        ("input(); print('Loading schemas', flush=True); input()", "not JSON"),
        ("input(); input()", "did not respond"),
        ("import os; input(); os.write(1, b'1\\n2\\n'); input()", "more than one line"),
    ],
)
async def test_search_fails_with_the_reason_if_the_decoder_command_misbehaves(
    profile: Profile, script: str, reason: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if "respond" in reason:
        monkeypatch.setattr(command, "RESPONSE_TIMEOUT_S", 0.2)
    with pytest.raises(command.DecoderCommandError, match=reason):
        await search(".id", [record(0)], TEXT_FORMATS, profile(script))


@pytest.mark.slow
async def test_decoder_command_error_omits_stderr_if_the_topic_has_masked_fields(profile: Profile) -> None:
    decoder = create_decoder(profile("raise SystemExit('secret')", MaskRule("orders", ".text")))
    await decoder.prepare([record(0)])
    assert "status 1" in str(decoder.command_error)
    assert "secret" not in f"{decoder.command_error} {decoder.read_part(record(0), RecordPart.VALUE)}"


LOGGING = """
import base64, json, sys, time
for number, line in enumerate(sys.stdin):
    if number == {log_at}:
        print(json.dumps(dict(level="info")), flush=True)
    time.sleep(0.05)
    print(base64.b64decode(line).decode(), flush=True)
"""


@pytest.mark.slow
@pytest.mark.parametrize(("count", "log_at"), [(1, 0), (4, 0), (4, 2), (4, 3)])
async def test_records_are_shown_undecoded_if_the_decoder_command_prints_an_extra_json_line(
    profile: Profile, count: int, log_at: int
) -> None:
    decoder = create_decoder(profile(LOGGING.format(log_at=log_at)))
    records = [record(n, value=b'{"n": %d}' % n) for n in range(count)]
    await decoder.prepare(records)
    assert "more than one line" in str(decoder.command_error)
    shown = [json.loads(decoder.read_part(each, RecordPart.VALUE).text) for each in records]
    assert shown == [{"n": n} for n in range(count)]


async def test_nondeterministic_decoder_command_causes_no_error_or_delay(
    profile: Profile, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(command, "RESPONSE_TIMEOUT_S", 3600.0)
    script = "import sys\nfor number, _ in enumerate(sys.stdin): print([number], flush=True)"
    decoder = create_decoder(profile(script))
    for records in ([record(0, value=b"a")], [record(1, value=b"b")]):
        await decoder.prepare(records)
        assert decoder.command_error is None
        assert decoder.read_part(records[0], RecordPart.VALUE).form is TextForm.COMMAND


LOOP = """
import base64, json, sys, time
def log(): print(json.dumps(dict(level="info")), flush=True); time.sleep(0.03)
for number, line in enumerate({lines}):
    text = base64.b64decode(line).decode()
    {body}
"""
READ_AHEAD = """
import queue, sys, threading
lines = queue.Queue()
threading.Thread(target=lambda: [lines.put(line) for line in sys.stdin], daemon=True).start()
"""


def decode_batches(target: ConnectionConfig, *batches: str) -> tuple[list[str | None], str | None]:
    """Decode each character as a value. Return the outputs of the last batch, and the failure."""
    process = command.shared_process(target.decoder_commands[0])
    outputs = [process.decode_batch(map(str.encode, batch)) for batch in batches]
    return list(outputs[-1].values()), process.failure(quotes_stderr=True)


@pytest.mark.slow
@pytest.mark.parametrize("reads_ahead", [False, True])
@pytest.mark.parametrize(
    ("values", "logs"), [("x12y", "number == 1"), ("1xy", "number == 0"), ("12", "True")]
)
def test_extra_line_from_the_decoder_command_is_an_error_even_among_identical_results(
    profile: Profile, values: str, logs: str, reads_ahead: bool
) -> None:
    body = f"{logs} and log(); time.sleep(0.03); print(text if text.isdigit() else '', flush=True)"
    lines = "iter(lines.get, None)" if reads_ahead else "sys.stdin"
    outputs, failure = decode_batches(
        profile(READ_AHEAD * reads_ahead + LOOP.format(lines=lines, body=body)), values
    )
    assert "more than one line" in str(failure)
    assert all(output in (None, value.strip("xy")) for value, output in zip(values, outputs, strict=True))


@pytest.mark.slow
def test_extra_line_from_the_decoder_command_is_an_error_even_if_the_real_result_is_delayed(
    profile: Profile,
) -> None:
    body = "time.sleep(0.005); log(); time.sleep(0.1); print(text, flush=True)"
    script = READ_AHEAD + LOOP.format(lines="iter(lines.get, None)", body=body)
    outputs, failure = decode_batches(profile(script), "12")
    assert "more than one line" in str(failure)
    assert outputs == [None, None]


@pytest.mark.slow
def test_stray_log_line_is_detected_even_if_the_decoder_command_is_nondeterministic(profile: Profile) -> None:
    body = "text == '2' and log(); time.sleep(0.03); print([int(text), number], flush=True)"
    outputs, failure = decode_batches(profile(LOOP.format(lines="sys.stdin", body=body)), "0", "1234")
    assert "more than one line" in str(failure)
    assert all(output is None or json.loads(output)[0] == n for n, output in enumerate(outputs, 1))


@pytest.mark.slow
def test_values_already_decoded_are_kept_when_the_decoder_command_crashes(profile: Profile) -> None:
    script = LOOP.format(lines="sys.stdin", body="print(int(text), flush=True)")
    outputs, failure = decode_batches(profile(script), "12x3")
    assert outputs == ["1", "2", None, None]
    assert "status 1 (ValueError" in str(failure)


@pytest.mark.slow
def test_all_output_is_discarded_if_the_decoder_command_crashes_after_a_stray_log_line(
    profile: Profile,
) -> None:
    script = LOOP.format(lines="sys.stdin", body="number or log(); print(int(text), flush=True)")
    assert decode_batches(profile(script), "1x2")[0] == [None, None, None]
