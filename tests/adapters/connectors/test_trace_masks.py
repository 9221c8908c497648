"""A connector's stack trace does not quote the records of a masked topic."""

import pytest

from ktui.adapters.common.masking import MaskRule
from ktui.adapters.connectors.failed_record import location_from_trace
from ktui.adapters.connectors.model import Connector, ConnectorTask
from ktui.adapters.connectors.trace_masks import with_masked_traces

FRAME = "\tat org.apache.kafka.connect.runtime.WorkerSinkTask.poll(WorkerSinkTask.java:332)"
TRACE = f"""org.apache.kafka.connect.errors.ConnectException: Bad record topic=payments, partition=2, offset=7: SECRET
{FRAME}
Caused by: java.lang.NumberFormatException: For input string: "SECRET
com.example.SecretException and more of the SECRET"
\t... 13 more"""


@pytest.mark.parametrize(
    ("topics", "pattern", "is_masked"),
    [
        (("payments",), None, True),
        (("clicks",), None, False),
        ((), None, True),
        (("p.*",), "p.*", True),
        (("x?pay.*",), "x?pay.*", True),
        (("clicks|payments",), "clicks|payments", True),
        (("db",), r"db\..*", False),
    ],
)
def test_messages_are_hidden_unless_the_topics_are_known_to_have_no_mask(topics, pattern, is_masked):
    task = ConnectorTask(0, "FAILED", "worker", TRACE)
    connector = Connector(
        "sink", "sink", "FAILED", "worker", (task,), topics=topics, pattern=pattern, trace=TRACE
    )
    masked = with_masked_traces(connector, (MaskRule("pay*", ".card"),))
    for trace in (masked.trace, masked.tasks[0].trace):
        assert ("secret" not in trace.lower()) is is_masked
        assert FRAME in trace
        assert "Caused by: java.lang.NumberFormatException: " in trace
        assert location_from_trace(trace) == ("payments", 2, 7)
