"""Detection of the security protocol and the kind of an address."""

import pytest

from ktui.adapters.client.authentication.security import TlsSettings
from ktui.adapters.common.errors import ConnectError
from ktui.adapters.live.detected_security import detect_security, has_chroot
from tests.adapters.client.connections.stub import Stub, running


async def test_security_protocol_detection_times_out_if_the_broker_hangs() -> None:
    async with running(node := Stub(is_hung=True)):
        with pytest.raises(ConnectError, match=r"no response within 0\.\d+ s"):
            await detect_security(str(node.address), TlsSettings(), timeout_s=0.2)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("PLAINTEXT://a:1,SSL://b:2", False),
        ("SSL://a:1", False),
        ("a:1,b:2", False),
        ("a:1,b:2/kafka", True),
        ("zk://a:1/kafka", True),
    ],
)
def test_a_listener_address_is_not_mistaken_for_a_zookeeper_chroot(text: str, expected: bool) -> None:
    assert has_chroot(text) is expected
