from __future__ import annotations

import pytest

from ktui.adapters.schemas.check import SchemaCheck
from ktui.tui.cli.schemas.checking import check_result_message, outcome_document


@pytest.mark.parametrize("outcome", [SchemaCheck(None), SchemaCheck("NONE", (1,))])
def test_schema_is_not_called_compatible_if_nothing_was_compared(outcome: SchemaCheck) -> None:
    assert "not checked" in check_result_message("orders", "order.avsc", outcome)
    document = outcome_document("orders", outcome)
    assert (document["checked"], document["versions"]) == (False, list(outcome.checked))
