"""What a send-back says when it finds no transaction coordinator."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.dead_letters.requests import coordinator_of
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import RequestError
from tests.adapters.client.connections.scripted_link import scripted


async def test_no_transactions_is_suggested_only_with_its_consequence() -> None:
    link = scripted(ApiKey.FIND_COORDINATOR, 3, {"error_code": ErrorCode.COORDINATOR_NOT_AVAILABLE})
    with pytest.raises(RequestError, match=r"try again .* --no-transactions, .* may send records twice"):
        await coordinator_of(link, "ktui-send-back-orders-dlt")
