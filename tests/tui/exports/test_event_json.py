import json

from ktui.tui.exports.event_json import entry_line
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import LOG, POLL, ScriptedCluster, topic


def dead_broker(scripted: ScriptedCluster) -> list[dict[str, object]]:
    scripted.load(topic("a", partition(0, 2)))
    scripted.apply(scripted.brokers(1, 3))
    scripted.apply(scripted.topics(topic("a", partition(0, -1, isr=(1, 3), epoch=1))))
    return [json.loads(entry_line(entry)) for entry in scripted.entries]


def test_event_json_includes_the_timestamps_and_the_cause() -> None:
    cause, lost, shrank = dead_broker(ScriptedCluster(LOG))
    assert cause == {
        "seq": 1,
        "at": "1970-01-01T00:16:39.980Z",
        "seen_at": "1970-01-01T00:16:40.000Z",
        "kind": "broker-left",
        "broker": 2,
    }
    assert lost == {
        "seq": 2,
        "at": "1970-01-01T00:16:39.980Z",
        "seen_at": "1970-01-01T00:16:40.000Z",
        "kind": "leader-lost",
        "topic": "a",
        "partition": 0,
        "from": 2,
        "cause": {"seq": 1, "kind": "broker-left", "broker": 2},
        "detail": "epoch 1",
    }
    assert (shrank["from"], shrank["to"]) == ([1, 2, 3], [1, 3])


def test_event_json_omits_the_exact_time_if_the_event_was_detected_by_polling() -> None:
    cause, lost, _ = dead_broker(ScriptedCluster(POLL))
    assert "at" not in cause
    assert (cause["detail"], lost["detail"]) == ("observed", "epoch 1, observed")
