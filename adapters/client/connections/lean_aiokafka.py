"""aiokafka's connection class and readers of records, without consumer and producer: half of what the package loads.

While its modules are loaded a package stands in that loads nothing of itself. Who imports the package later gets it
whole, with these very modules in it. Every import of aiokafka comes after this one: another thread that met the package
standing in would get half a module.
"""

# ruff: noqa: E402 - the package that stands in has to be there before the modules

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
