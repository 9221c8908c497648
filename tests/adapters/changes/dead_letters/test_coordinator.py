"""What a send-back says when it finds no transaction coordinator."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.dead_letters.requests import coordinator_of
from ktui.adapters.common.errors import Refused
from ktui.adapters.connections.kio_requests import Api
from ktui.adapters.protocol.error_codes import Code
from tests.adapters.connections.scripted_link import scripted


async def test_no_transactions_is_suggested_only_with_its_consequence() -> None:
    link = scripted(Api.FIND_COORDINATOR, 3, {"error_code": Code.COORDINATOR_NOT_AVAILABLE})
    with pytest.raises(Refused, match=r"try again .* --no-transactions, .* may send records twice"):
        await coordinator_of(link, "ktui-send-back-orders-dlt")
