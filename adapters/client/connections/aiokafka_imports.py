"""The parts of aiokafka that the client uses: its connection class and its record readers.

Two threads need them at start-up. If each imported a different aiokafka submodule first, they could wait for each
other's import locks, so both go through this module.
"""

import sys
from importlib.util import find_spec, module_from_spec

# aiokafka's package imports its consumer and producer, which are a third of its modules and serve only the sandbox.
# Python's filter for lazy imports is global, so it would also change what the other thread imports meanwhile.
if "aiokafka" not in sys.modules and (spec := find_spec("aiokafka")) and spec.loader:
    package = sys.modules["aiokafka"] = module_from_spec(spec)
    vars(package)["__lazy_modules__"] = [
        f"aiokafka.{name}" for name in ("client", "consumer", "metrics", "producer")
    ]
    spec.loader.exec_module(package)

from aiokafka.abc import AbstractTokenProvider
from aiokafka.conn import AIOKafkaConnection
from aiokafka.errors import CorrelationIdError, KafkaConnectionError, KafkaError
from aiokafka.record.default_records import DefaultRecordBatch
from aiokafka.record.legacy_records import LegacyRecordBatch
from aiokafka.record.util import calc_crc32c

__all__ = [
    "AIOKafkaConnection", "AbstractTokenProvider", "CorrelationIdError", "DefaultRecordBatch", "KafkaConnectionError",
    "KafkaError", "LegacyRecordBatch", "calc_crc32c",
]  # fmt: skip
