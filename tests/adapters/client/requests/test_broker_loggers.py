"""The requests for a broker's loggers."""

import pytest

from ktui.adapters.client.connections.blocking.classify import may_block
from ktui.adapters.client.connections.codec import ApiKey, get_codec
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.requests.config_values import ConfigResourceType


@pytest.mark.parametrize("version", [0, 1])
@pytest.mark.parametrize("kind", ConfigResourceType)
def test_every_config_change_except_a_log_level_change_is_classified_as_needing_zookeeper(
    kind: ConfigResourceType, version: int
) -> None:
    api = ApiKey.INCREMENTAL_ALTER_CONFIGS
    codec = get_codec(api, version)
    body = codec.encode(
        {
            "resources": [{"resource_type": int(kind), "resource_name": "1", "configs": []}],
            "validate_only": False,
        }
    )
    request = RawRequest(api, version, body, is_flexible=codec.is_flexible)
    blocks = may_block({ApiKey.LEADER_AND_ISR: VersionRange(0, 7)}, request)
    assert blocks == (kind is not ConfigResourceType.BROKER_LOGGER)
