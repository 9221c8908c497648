"""Config values are compared by their meaning."""

import pytest

from ktui.adapters.cluster.config_comparison import normalize_config_value


@pytest.mark.parametrize(
    ("one", "other", "is_same"),
    [
        ("delete, compact", "compact,delete", True),
        ("0:1,1:2", "1:2,0:1", True),
        ("compact", "compact,delete", False),
        (
            "TLS_AES_256_GCM_SHA384,TLS_AES_128_GCM_SHA256",
            "TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384",
            False,
        ),
    ],
)
def test_order_counts_only_in_lists_where_kafka_minds_it(one: str, other: str, is_same: bool) -> None:
    assert (normalize_config_value(one) == normalize_config_value(other)) is is_same
