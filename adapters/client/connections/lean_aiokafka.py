"""Imports aiokafka's connection class and record readers without its consumer and producer, which halves the work.

An empty stub replaces the package while these modules load. A later `import aiokafka` gets the whole package,
with the same modules in it. Every other import of aiokafka must come after this one, because a thread that saw
the stub would get an incomplete module.
"""

# ruff: noqa: E402 - the stub package must be installed before the modules are imported

from __future__ import annotations

import sys
from importlib.util import find_spec, module_from_spec
from typing import Final

_NAME: Final = "aiokafka"
_spec: Final = None if _NAME in sys.modules else find_spec(_NAME)
if _spec is not None:
    sys.modules[_NAME] = module_from_spec(_spec)

from aiokafka.abc import AbstractTokenProvider
from aiokafka.conn import AIOKafkaConnection
from aiokafka.errors import CorrelationIdError, KafkaConnectionError, KafkaError
from aiokafka.record.default_records import DefaultRecordBatch
from aiokafka.record.legacy_records import LegacyRecordBatch
from aiokafka.record.util import calc_crc32c

if _spec is not None:
    del sys.modules[_NAME]

__all__ = [
    "AIOKafkaConnection", "AbstractTokenProvider", "CorrelationIdError", "DefaultRecordBatch", "KafkaConnectionError",
    "KafkaError", "LegacyRecordBatch", "calc_crc32c",
]  # fmt: skip
