"""Creating the sandbox's SCRAM users on brokers that are slow to respond."""

from unittest.mock import Mock

import pytest

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.security import scram

ACCEPTED = bytes(9) + b"\x02" + b"\x04ann" + b"\x00\x00" + b"\x00\x00" + b"\x00"
"""The header, then one result: the user, no error code and no message."""


def test_sandbox_scram_request_that_times_out_is_retried(monkeypatch):
    send = Mock(side_effect=[TimeoutError, ACCEPTED, ACCEPTED])
    monkeypatch.setattr(scram, "send_frame", send)
    scram.create_scram_users([1], {"ann": "secret"})
    first, repeated, other_mechanism = send.call_args_list
    assert first == repeated != other_mechanism


def test_scram_user_creation_gives_up_if_no_broker_responds(monkeypatch):
    monkeypatch.setattr(scram, "send_frame", Mock(side_effect=TimeoutError))
    monkeypatch.setattr(scram, "_RETRY_TIMEOUT_S", 0.01)
    with pytest.raises(SandboxError, match="no broker accepted the passwords"):
        scram.create_scram_users([1], {"ann": "secret"})
