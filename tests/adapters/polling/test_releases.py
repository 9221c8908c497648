"""`api_ranges.json`: highest versions by release, listener and api key, from the schemas in kafka-clients."""

import json
from pathlib import Path

import pytest

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.api_versions import ApiVersions, detect_mode
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import Mode
from ktui.adapters.polling.proxied_release import infer_broker_release
from ktui.adapters.polling.releases import infer_release, metadata_version_text

TABLE = json.loads(Path(__file__).with_name("api_ranges.json").read_text())
NODES = [(release, kind) for release, kinds in TABLE.items() for kind in kinds]
ALIKE = {
    ("3.3", "broker"): "3.3-3.4",
    ("3.4", "broker"): "3.3-3.4",
    ("3.7", "controller"): "3.7-3.8",
    ("3.8", "controller"): "3.7-3.8",
}


def ranges(release: str, kind: str) -> dict[int, VersionRange]:
    return {int(key): VersionRange(0, highest) for key, highest in TABLE[release][kind].items()}


@pytest.mark.parametrize(("release", "kind"), NODES)
def test_every_kafka_release_is_recognized_from_its_api_versions(release: str, kind: str) -> None:
    assert infer_release(ranges(release, kind)) == ALIKE.get((release, kind), release)


@pytest.mark.parametrize(("release", "kind"), NODES)
def test_kraft_or_zookeeper_mode_is_detected_from_api_versions(release: str, kind: str) -> None:
    expected = Mode.ZOOKEEPER if kind == "zookeeper" else Mode.KRAFT
    assert detect_mode(ApiVersions(ranges(release, kind))) is expected


def test_broker_with_unknown_api_versions_is_reported_as_newer_than_the_latest_known_release() -> None:
    assert infer_release(ranges("4.4", "broker") | {3: VersionRange(0, 14)}) == "newer than 4.4"
    assert infer_release(ranges("4.4", "broker") | {95: VersionRange(0, 0)}) == "newer than 4.4"


@pytest.mark.parametrize(
    ("offered", "level", "expected"),
    [("4.0", 33, "4.4+"), ("4.0", 25, "4.0"), ("4.4", 21, "4.4"), ("3.4", 8, "3.3-3.4"), ("3.9", 0, "3.9")],
)
def test_release_is_never_older_than_the_metadata_version(offered: str, level: int, expected: str) -> None:
    versions = ApiVersions(ranges(offered, "broker"), finalized_features={"metadata.version": level})
    assert infer_broker_release(versions) == expected


def test_release_detection_ignores_vendor_apis() -> None:
    assert infer_release(ranges("4.2", "broker") | {10001: VersionRange(0, 3)}) == "4.2"


def without(offered: dict[int, VersionRange], *keys: int) -> dict[int, VersionRange]:
    return {key: versions for key, versions in offered.items() if key not in keys}


def test_future_broker_is_recognized_as_a_newer_kafka_even_if_it_drops_old_apis() -> None:
    classic_groups_and_alter_configs = (11, 12, 13, 14, 33)
    remaining = without(ranges("4.4", "broker"), *classic_groups_and_alter_configs, 24)
    newer = {key: VersionRange(versions.highest, versions.highest + 1) for key, versions in remaining.items()}
    assert infer_release(newer) == "newer than 4.4"


@pytest.mark.parametrize("release", ["3.0", "3.1", "3.2"])
def test_kafka_3_0_to_3_2_is_recognized_even_if_the_broker_does_not_offer_describe_quorum(
    release: str,
) -> None:
    """This was observed on Kafka 3.2.3 (KAFKA-13228)."""
    assert infer_release(without(ranges(release, "broker"), 55)) == release
    assert infer_release(without(ranges(release, "broker"), 55, 27)) == KAFKA_COMPATIBLE


def test_kafka_release_is_detected_even_if_the_broker_does_not_offer_the_transaction_apis() -> None:
    assert infer_release(without(ranges("3.9", "zookeeper"), 22, 24, 25, 26, 27, 28)) == "3.9"


@pytest.mark.parametrize(("broker", "controller"), [("3.9", "3.3"), ("4.0", "3.7"), ("4.4", "3.9")])
def test_kafka_release_of_a_broker_is_detected_even_if_the_controller_runs_an_older_release(
    broker: str, controller: str
) -> None:
    forwarded = ranges("4.4", "controller").keys() - {1, 17, 18, 32, 36, 60}
    own = ranges(broker, "broker")
    remote = ranges(controller, "controller")
    shared = {key: min(own[key], remote[key]) for key in forwarded & own.keys() & remote.keys()}
    assert infer_release(without(own, *forwarded) | shared) == broker


@pytest.mark.parametrize(
    "offered",
    [
        pytest.param(without(ranges("4.4", "broker"), 55), id="no control plane"),
        pytest.param(without(ranges("4.4", "broker"), 35), id="no DescribeLogDirs"),
        pytest.param(ranges("4.4", "broker") | {1: VersionRange(0, 11)}, id="versions of several releases"),
        pytest.param(ranges("3.6", "broker") | {95: VersionRange(0, 0)}, id="unknown API on an old release"),
        pytest.param({0: VersionRange(0, 7), 3: VersionRange(0, 8)}, id="old versions only"),
        pytest.param({0: VersionRange(0, 7), 55: VersionRange(0, 0)}, id="a quorum before KRaft"),
    ],
)
def test_server_whose_apis_match_no_release_is_reported_as_kafka_compatible(
    offered: dict[int, VersionRange],
) -> None:
    assert infer_release(offered) == KAFKA_COMPATIBLE


def test_broker_with_very_old_api_versions_is_reported_as_older_than_2_4() -> None:
    assert (
        infer_release({0: VersionRange(0, 7), 3: VersionRange(0, 8), 4: VersionRange(0, 2)}) == "before 2.4"
    )
    assert infer_release({}) is None
    assert detect_mode(ApiVersions({})) is Mode.UNKNOWN
    assert detect_mode(ApiVersions({}, finalized_features={"metadata.version": 20})) is Mode.KRAFT


def test_metadata_version_levels_map_to_release_names() -> None:
    assert [metadata_version_text(level) for level in (1, 7, 20, 25, 33)] == [
        "3.0-IV1",
        "3.3-IV3",
        "3.8-IV0",
        "4.0-IV3",
        "4.4-IV2",
    ]
    assert metadata_version_text(34) == "level 34"
