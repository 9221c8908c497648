"""Builds a small metadata log."""

from tests.adapters.kraft.quorum import Quorum
from tests.adapters.kraft.record_builders import partition, topic
from tests.adapters.kraft.reference_log import batch_of


def sample_log_batches() -> Quorum:
    quorum = Quorum()
    quorum.append(batch_of([topic(), partition(0), partition(1)], 0), 3)
    return quorum
