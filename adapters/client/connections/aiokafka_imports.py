"""The parts of aiokafka that the client uses: its connection class and its record readers.

Two threads need them at start-up. If each imported a different aiokafka submodule first, they could wait for each
other's import locks, so both go through this module.
"""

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
