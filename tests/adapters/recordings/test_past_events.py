from pathlib import Path

import pytest

from ktui.adapters.cluster.events import ClusterEvent, ClusterIdentified
from ktui.adapters.cluster.model import Mode
from ktui.adapters.events.past.model import EventHistory, PastQuery, SourceUnavailableError
from ktui.adapters.recordings.directories.writer import RecordingDirectory, RecordingRetention
from ktui.adapters.recordings.documents import SourceHealth
from ktui.adapters.recordings.past_events import read_recording
from tests.adapters.cluster.histories import BEGAN
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic
from tests.adapters.recordings.studio import Studio


def record(
    directory: Path, start: float, end: float, created: dict[int, str], cluster_id: str = "id"
) -> None:
    """Record the seconds from `start` to `end`, in which topics are created."""
    studio = Studio(directory, store=RecordingDirectory(directory, RecordingRetention()), now=BEGAN + start)
    script = ScriptedCluster()

    def apply(*events: ClusterEvent) -> None:
        studio.reducer.apply(events)
        studio.recorder.events(list(events))

    script.now = studio.now
    identity = ClusterIdentified(script.stamp(), cluster_id, Mode.KRAFT)
    apply(identity, script.brokers(1, 2, 3), script.topics(topic("base"), is_complete=True))
    for second in range(int(start), int(end) + 1, 20):
        script.now = studio.now = BEGAN + second
        if second in created:
            apply(script.topics(topic(created[second])))
        studio.recorder.tick(SourceHealth(0.2))
    studio.recorder.close()
    studio.file.close()


def names(past: EventHistory) -> list[str]:
    return [group.entry(0).topic or group.entry(0).kind for group in past.groups]


@pytest.mark.slow
def test_recording_yields_the_last_hour_with_its_gaps(tmp_path: Path) -> None:
    record(tmp_path, 0, 2_000, {100: "too-old", 1_000: "before-gap"})
    record(tmp_path, 3_000, 4_100, {3_900: "after-gap", 4_060: "live"})
    past = read_recording(tmp_path, "id", PastQuery(BEGAN + 4_000, cpu_s=60))
    assert names(past) == ["before-gap", "gap", "after-gap"]
    assert (past.begins_at, past.ends_at, past.notes) == (BEGAN + 400, BEGAN + 4_000, ())


def test_events_of_an_earlier_cluster_at_the_same_address_are_left_out(tmp_path: Path) -> None:
    record(tmp_path, 0, 200, {100: "theirs"}, cluster_id="other")
    record(tmp_path, 300, 500, {400: "ours"})
    past = read_recording(tmp_path, "id", PastQuery(BEGAN + 500))
    assert names(past) == ["ours"]
    assert past.begins_at >= BEGAN + 300


def test_past_begins_after_another_cluster_that_had_the_address_in_between(tmp_path: Path) -> None:
    record(tmp_path, 0, 100, {60: "ours-earlier"})
    record(tmp_path, 200, 300, {260: "theirs"}, cluster_id="other")
    record(tmp_path, 400, 500, {460: "ours"})
    past = read_recording(tmp_path, "id", PastQuery(BEGAN + 500))
    assert names(past) == ["ours"]
    assert past.begins_at >= BEGAN + 400


def test_recording_that_ends_with_another_cluster_is_not_used(tmp_path: Path) -> None:
    record(tmp_path, 0, 200, {100: "ours"})
    record(tmp_path, 300, 500, {400: "theirs"}, cluster_id="other")
    with pytest.raises(SourceUnavailableError, match="not of this cluster"):
        read_recording(tmp_path, "id", PastQuery(BEGAN + 500))


@pytest.mark.parametrize(
    ("cluster_id", "query", "reason"),
    [
        ("other", PastQuery(BEGAN + 200), "not of this cluster"),
        ("id", PastQuery(BEGAN + 400), "has stopped"),
        ("id", PastQuery(BEGAN + 200, cpu_s=-1), "takes over"),
    ],
)
def test_recording_that_cannot_vouch_for_the_present_is_not_used(
    tmp_path: Path, cluster_id: str, query: PastQuery, reason: str
) -> None:
    record(tmp_path, 0, 200, {100: "new"})
    with pytest.raises(SourceUnavailableError, match=reason):
        read_recording(tmp_path, cluster_id, query)
