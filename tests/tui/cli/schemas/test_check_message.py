import pytest

from ktui.adapters.schemas.check import SchemaCheck
from ktui.tui.cli.schemas.checking import check_result_message, intended_subjects, outcome_document


@pytest.mark.parametrize("outcome", [SchemaCheck(None), SchemaCheck("NONE", (1,))])
def test_schema_is_not_called_compatible_if_nothing_was_compared(outcome: SchemaCheck) -> None:
    assert "not checked" in check_result_message("orders", "order.avsc", outcome)
    document = outcome_document("orders", outcome)
    assert (document["checked"], document["versions"]) == (False, list(outcome.checked))


@pytest.mark.parametrize(
    "typed",
    ["orders", "order", "order-value", "orderss-value", "odrers-value", "orders_value", "Orders-Value"],
)
def test_a_missing_suffix_or_one_edit_is_an_evident_typo(typed: str) -> None:
    assert intended_subjects(typed, ["orders-value", "refunds-value"]) == ["orders-value"]


@pytest.mark.parametrize(
    "typed", ["orders2-value", "orders-key", "orders-v2-value", "orders-eu-value", "payments"]
)
def test_a_likely_name_for_a_new_subject_is_no_typo(typed: str) -> None:
    assert intended_subjects(typed, ["orders-value", "orders-v1-value", "orders-us-value"]) == []
