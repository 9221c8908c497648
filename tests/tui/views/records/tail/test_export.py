"""Exports of the record list, and how `ktui produce --json` imports them."""

import asyncio
import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.writing.lines import JsonLineParser
from ktui.tui.views.records.tail.export import export_records
from tests.adapters.records.writing.singly import parse_line
from tests.tui.scripted_tail import record

WHOLE = record(1, value=b"x" * 65_536, headers=(("source", b"shop"),))


@pytest.fixture
def exported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    monkeypatch.chdir(tmp_path)
    umask = os.umask(0o022)
    asyncio.run(export_records([WHOLE, WHOLE._replace(cut=1)], "orders", Decoder(), 0))
    yield next(tmp_path.glob("*.jsonl"))
    os.umask(umask)


def test_record_export_file_is_readable_only_by_its_owner(exported: Path) -> None:
    assert exported.stat().st_mode & 0o777 == 0o600


def test_importing_an_exported_record_fails_if_its_value_is_flagged_as_truncated(exported: Path) -> None:
    with pytest.raises(ConfigError, match="line 2: the value was truncated"):
        parse_line(JsonLineParser(), exported.read_bytes().splitlines()[1], 2)


def test_import_warns_about_a_value_that_looks_truncated_but_has_no_truncated_flag(exported: Path) -> None:
    warned: list[int] = []
    parser = JsonLineParser(warn=lambda number, _: warned.append(number))
    for number, document in enumerate(map(json.loads, exported.read_text().splitlines()), 1):
        document.pop("truncated", None)
        assert parse_line(parser, json.dumps(document).encode(), number) is not None
    assert warned == [2]
