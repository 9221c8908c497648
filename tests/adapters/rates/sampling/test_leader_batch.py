from ktui.adapters.client.requests.offsets.wire import MAX_PARTITIONS_PER_REQUEST
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.rates.sampling.leader_batch import build_leader_batches
from ktui.adapters.rates.sampling.offsets_requests import build_offset_requests
from ktui.adapters.rates.tracker import TopicRateTracker
from tests.adapters.rates.sampling.leaders import topic

LARGE = [topic("large", (1,) * 12_000), topic("two", (1, 2, -1, 2))]
EXPECTED = {("large", index) for index in range(12_000)} | {("two", 0), ("two", 1), ("two", 3)}


def test_list_offsets_requests_are_split_by_leader_and_by_the_partition_limit() -> None:
    by_leader = run_steps_sync(build_offset_requests(LARGE))
    requested = [request.entries for requests in by_leader.values() for request in requests]
    partitions = [(name, index) for entries in requested for name, indexes in entries for index in indexes]
    assert len(partitions) == len(set(partitions))
    assert set(partitions) == EXPECTED
    assert (
        max(sum(len(indexes) for _, indexes in entries) for entries in requested)
        <= MAX_PARTITIONS_PER_REQUEST
    )
    assert [list(entries) for entries in (by_leader[2][0].entries,)] == [[("two", (1, 3))]]


def test_rate_sampling_covers_all_partitions_with_at_most_5000_per_request() -> None:
    shares = run_steps_sync(build_leader_batches(map(TopicRateTracker, LARGE)))
    sizes = [(share.leader, sum(len(i) for _, i in share.request.entries)) for share in shares]
    assert sorted(sizes) == [(1, 2001), (1, 5000), (1, 5000), (2, 2)]
    found = {(n, i) for share in shares for n, indexes in share.request.entries for i in indexes}
    assert found == EXPECTED


def test_list_offsets_request_body_is_encoded_once_per_version() -> None:
    share = run_steps_sync(build_leader_batches([TopicRateTracker(LARGE[1])]))[0]
    assert share.request.body(9) is share.request.body(9)
    assert share.request.body(9) != share.request.body(5)
