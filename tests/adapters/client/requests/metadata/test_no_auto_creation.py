"""No request of ours can create a topic by accident: automatic creation is off in every Metadata request."""

import ast
import importlib
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from kio.serial import entity_reader

from ktui import adapters
from ktui.adapters.client.requests.metadata.layout import HIGHEST, LOWEST
from ktui.adapters.client.requests.metadata.request import encode_metadata
from ktui.adapters.common.errors import NotSupportedError

ADAPTERS = Path(next(iter(adapters.__path__)))
FIRST_WITH_A_SWITCH = 4
WITHOUT_CLIENTS = ("aiokafka.conn", "aiokafka.abc", "aiokafka.errors", "aiokafka.record", "aiokafka.codec")
"""Modules of aiokafka that send nothing themselves but ApiVersions and logins."""


@cache
def imports() -> tuple[tuple[Path, str], ...]:
    return tuple(_imports())


def _imports() -> Iterator[tuple[Path, str]]:
    """Yield the imports of the adapters that use a Kafka library. The sandbox produces only to its own clusters."""
    for file in sorted(ADAPTERS.rglob("*.py")):
        source = file.read_text(encoding="utf-8")
        if "sandbox" in file.relative_to(ADAPTERS).parts or not ("aiokafka" in source or "kio" in source):
            continue
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Import):
                yield from ((file, alias.name) for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                yield file, node.module or ""


@pytest.mark.parametrize("topics", [None, (), ("orders", "payments")], ids=["all", "none", "named"])
@pytest.mark.parametrize("version", range(LOWEST, HIGHEST + 1))
def test_metadata_request_disables_automatic_topic_creation(
    version: int, topics: tuple[str, ...] | None
) -> None:
    if topics and version < FIRST_WITH_A_SWITCH:
        with pytest.raises(NotSupportedError, match="may create the topic"):
            encode_metadata(version, topics)
        return
    body = encode_metadata(version, topics, include_operations=True)
    request = read_request(version, body)
    named = None if request.topics is None else tuple(topic.name for topic in request.topics)
    if version > 0:
        assert named == topics
    if version >= FIRST_WITH_A_SWITCH:
        assert request.allow_auto_topic_creation is False


def read_request(version: int, body: bytes):  # type: ignore[no-untyped-def]
    """Decode the request with kio, an independent implementation."""
    schema = importlib.import_module(f"kio.schema.metadata.v{version}.request")
    request, size = entity_reader(schema.MetadataRequest)(memoryview(body), 0)
    assert size == len(body)
    return request


@pytest.mark.slow
def test_no_module_imports_aiokafkas_clients_which_could_auto_create_topics() -> None:
    """They refresh the metadata of their topics with automatic creation enabled."""
    used = {(file, module) for file, module in imports() if module.split(".")[0] == "aiokafka"}
    assert used
    strange = [(file.name, module) for file, module in used if not module.startswith(WITHOUT_CLIENTS)]
    assert strange == []


@pytest.mark.slow
def test_no_module_imports_kios_metadata_request_schema() -> None:
    strange = [(file.name, module) for file, module in imports() if module.startswith("kio.schema.metadata")]
    assert strange == []
