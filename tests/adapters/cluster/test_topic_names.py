import pytest

from ktui.adapters.cluster.topic_names import is_internal_name, topic_collision_error, topic_name_error


@pytest.mark.parametrize("name", ["a", "orders", "a.b_c-D9", "...", "._.", "x" * 249, "__mine"])
def test_legal_topic_names_are_accepted(name: str) -> None:
    assert topic_name_error(name) is None


@pytest.mark.parametrize(
    ("name", "part"),
    [
        ("", "name is required"),
        (".", "'.'"),
        ("..", "'..'"),
        ("x" * 250, "250 characters"),
        ("a b", "Found: space"),
        ("a/b", "'/'"),
        ("größe", r"'\xf6' '\xdf'"),
        ("a\x1b[31m", r"'\x1b' '['"),
    ],
)
def test_illegal_topic_name_errors_give_the_reason_in_printable_ascii(name: str, part: str) -> None:
    fault = topic_name_error(name)
    assert fault is not None
    assert part in fault
    assert fault.isascii()
    assert fault.isprintable()


def test_topic_names_collide_if_they_differ_only_by_dot_versus_underscore() -> None:
    assert topic_collision_error("a.b", ["x", "a_b"]) == (
        "a.b collides with existing topic a_b: Kafka's metric names treat '.' and '_' as the same."
    )
    assert topic_collision_error("a_b", ["a.b"]) is not None


@pytest.mark.parametrize(
    ("name", "others"), [("a.b", ["a.b"]), ("a-b", ["a_b"]), ("ab", ["a_b"]), ("a.b", [])]
)
def test_unrelated_or_identical_topic_names_do_not_collide(name: str, others: list[str]) -> None:
    assert topic_collision_error(name, others) is None


def test_double_underscore_prefix_alone_does_not_make_a_topic_internal() -> None:
    assert is_internal_name("__consumer_offsets")
    assert not is_internal_name("__mine")
