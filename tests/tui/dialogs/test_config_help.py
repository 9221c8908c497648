from ktui.adapters.client.requests.config_values import ConfigSource, ConfigType, ConfigValue
from ktui.tui.dialogs.config_help import config_help_text, truncate_to_sentences

KNOWN = {
    value.name: value
    for value in (
        ConfigValue(
            "retention.ms",
            "5",
            ConfigSource.TOPIC,
            False,
            False,
            ConfigType.LONG,
            "How <b>long</b>\x1b to  keep.",
        ),
        ConfigValue("retention.bytes", None, ConfigSource.DEFAULT, False, False),
        ConfigValue("num.threads", "1", ConfigSource.DEFAULT, False, False, ConfigType.INT, "How many."),
        ConfigValue("a.password", "x", ConfigSource.STATIC, True, False, ConfigType.PASSWORD, "Secret."),
    )
}


def test_config_help_shows_the_current_value_with_its_type_and_documentation() -> None:
    assert (
        config_help_text("retention.ms", KNOWN) == "retention.ms is 5 (topic), a long. How long\\x1b to keep."
    )
    assert config_help_text("retention.bytes", KNOWN) == "retention.bytes is (none) (default)."
    assert config_help_text("num.threads", KNOWN) == "num.threads is 1 (default), an int. How many."
    assert config_help_text("num.threads", KNOWN, includes_value=False) == "num.threads is an int. How many."
    assert config_help_text("a.password", KNOWN) == "a.password is *** (static), a password. Secret."


def test_typing_the_start_of_a_config_name_shows_the_matching_names() -> None:
    assert config_help_text("ret", KNOWN) == "retention.ms, retention.bytes"
    assert config_help_text("zzz", KNOWN) == "No config name starts with zzz."
    assert config_help_text("", KNOWN) == ""
    assert config_help_text("zzz", {}) == ""


def test_config_help_truncates_broker_documentation_at_a_sentence_boundary() -> None:
    long = "Deletes old segments, e.g. after a week. " * 8 + "It is also"
    truncated = truncate_to_sentences(long)
    assert 250 < len(truncated) <= 300
    assert truncated.endswith("after a week.")
    assert truncate_to_sentences("word " * 100).endswith("word …")
    assert truncate_to_sentences("Short. It is also") == "Short. It is also"
