import pytest

from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.zookeeper.connection.ensemble import Ensemble, parse_ensemble


def test_parse_addresses_accepts_ipv6_addresses_and_listener_prefixes() -> None:
    text = "a:9092, b.example:9093,[::1]:9094,PLAINTEXT://c:9095"
    assert parse_addresses(text, "-b") == (
        Address("a", 9092), Address("b.example", 9093), Address("::1", 9094), Address("c", 9095),
    )  # fmt: skip
    assert str(Address("::1", 9094)) == "[::1]:9094"


@pytest.mark.parametrize("text", ["a:1,b:2", "a:1;b:2", "a:1 b:2", " a:1 ;\tb:2,"])
def test_addresses_can_be_separated_by_commas_semicolons_or_whitespace(text: str) -> None:
    assert parse_addresses(text, "-b") == (Address("a", 1), Address("b", 2))
    assert parse_ensemble(f"{text}/kafka", "-z") == Ensemble((Address("a", 1), Address("b", 2)), "/kafka")


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "no address given"),
        ("host", "has no port"),
        (":9092", "has no port"),
        ("host:", "the port must be a number"),
        ("host:kafka", "the port must be a number"),
        ("host:0", "the port must be a number"),
        ("host:70000", "the port must be a number"),
        ("'a:1'", "remove the quotes"),
        ('"a":1', "remove the quotes"),
        ("“a:1", "remove the quotes"),
        ("a&b:1", "is not a valid host name"),
        ("fe80::1:9092", "write an IPv6 address as"),
    ],
)
def test_an_invalid_address_error_names_the_option(text: str, reason: str) -> None:
    with pytest.raises(ConfigError, match=reason) as error:
        parse_addresses(text, "--bootstrap-server")
    assert str(error.value).startswith("--bootstrap-server: ")
