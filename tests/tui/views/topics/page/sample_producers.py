"""A sample producer of a topic."""

from ktui.adapters.client.requests.describe_producers import ActiveProducer
from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.polling.topic_producers import TopicProducer
from ktui.adapters.transactions.verdict import TransactionStatus, TransactionVerdict
from tests.tui.builders import NOW

AT_MS = round(NOW * 1000)
WRITER = TopicProducer(
    7,
    {1: ActiveProducer(7, 2, 0, AT_MS, 1_234), 4: ActiveProducer(7, 2, 0, AT_MS, None)},
    Transaction("payer", 7, 2, "Ongoing", 60.0, NOW - 90),
    {1: TransactionVerdict(TransactionStatus.LIVE)},
)
