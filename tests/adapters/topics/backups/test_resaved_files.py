"""A backup that was saved again either opens, or gets an error with a repair that works."""

import asyncio
import bz2
import codecs
import gzip
import io
import json
import lzma
import re
import shutil
import subprocess
import tarfile
from collections.abc import Callable
from pathlib import Path

import cramjam
import pytest

from ktui.adapters.changes.topics.definition import TopicDefinition, save_definition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.topics.backups.verification import verify_backup
from tests.support.backups import FORMAT_1

TEXT = gzip.decompress(FORMAT_1.read_bytes())


def tar(data: bytes) -> bytes:
    buffer = io.BytesIO()
    member = tarfile.TarInfo("repaired.jsonl")
    member.size = len(data)
    with tarfile.open(fileobj=buffer, mode="w:gz") as archive:
        archive.addfile(member, io.BytesIO(data))
    return buffer.getvalue()


def indented(data: bytes) -> bytes:
    return "".join(json.dumps(json.loads(line), indent=2) + "\n" for line in data.splitlines()).encode()


@pytest.mark.parametrize(
    "text",
    [TEXT + b"\n", TEXT[:-1], codecs.BOM_UTF8 + TEXT, (TEXT + b"\n\n").replace(b"\n", b"\r\n")],
    ids=["blank line", "no last newline", "byte order mark", "CRLF"],
)
async def test_backup_stays_readable_after_an_editor_adds_a_bom_or_changes_line_endings(
    tmp_path: Path, text: bytes
) -> None:
    (tmp_path / "file").write_bytes(text)
    resaved = await verify_backup(tmp_path / "file")
    original = await verify_backup(FORMAT_1)
    assert (resaved.sha256, list(resaved.read_records())) == (original.sha256, list(original.read_records()))


@pytest.mark.parametrize(
    ("program", "convert"),
    [
        ("gzip", lambda data: gzip.compress(gzip.compress(data))),
        ("zstd", lambda data: bytes(cramjam.zstd.compress(data))),
        ("xz", lzma.compress),
        ("bzip2", bz2.compress),
        ("tar", tar),
        ("iconv", lambda data: data.decode().encode("utf-16")),
        ("jq", indented),
    ],
)
def test_suggested_repair_command_makes_a_recompressed_or_reformatted_backup_readable(
    tmp_path: Path, program: str, convert: Callable[[bytes], bytes]
) -> None:
    (path := tmp_path / "my backup").write_bytes(convert(TEXT))
    with pytest.raises(ConfigError, match=f"{program} -") as raised:
        asyncio.run(verify_backup(path))
    if not shutil.which(program):
        pytest.skip(f"needs {program}")
    (command,) = re.findall("`(.*)`", str(raised.value))
    subprocess.run(["sh", "-c", command], cwd=tmp_path, check=True)
    assert asyncio.run(verify_backup(next(tmp_path.glob("repaired*")))).record_count == 4


@pytest.mark.slow
def test_suggested_repair_command_does_not_overwrite_the_original_backup(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (path := tmp_path / "repaired.jsonl.gz").write_bytes(data := gzip.compress(gzip.compress(TEXT)))
    with pytest.raises(ConfigError) as raised:
        asyncio.run(verify_backup(path))
    (command,) = re.findall("`(.*)`", str(raised.value))
    subprocess.run(["sh", "-c", command], cwd=tmp_path, check=True)
    assert path.read_bytes() == data


@pytest.mark.slow
def test_backup_verification_rejects_a_directory_or_a_topic_definition_file(
    tmp_path: Path,
) -> None:
    save_definition(TopicDefinition("orders", None, ((1,),), {}), tmp_path, cluster_id="c", recreate="")
    with pytest.raises(ConfigError, match=":recreate"):
        asyncio.run(verify_backup(next(tmp_path.rglob("*.json"))))
    with pytest.raises(ConfigError, match="is a directory"):
        asyncio.run(verify_backup(tmp_path))
