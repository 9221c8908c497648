"""The `problems` table of a profile: lag thresholds and ignored problems."""

from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.problems.limits import ProblemLimits
from ktui.tui.profiles.config import read_config


def limits_of(directory: Path, text: str) -> ProblemLimits:
    file = directory / "config.toml"
    file.write_text(f'[profiles.a]\nbootstrap_servers = "one:9092"\n[profiles.a.problems]\n{text}\n')
    return read_config(file).profile("a").limits


def test_group_lag_thresholds_and_ignore_patterns_are_loaded(tmp_path: Path) -> None:
    limits = limits_of(
        tmp_path, 'groups = { "nightly-*" = "12h" }\nignore = ["one-copy:test-*", "leaders-away"]'
    )
    assert limits == ProblemLimits((("nightly-*", 43_200.0),), ("one-copy:test-*", "leaders-away"))
    assert limits_of(tmp_path, 'always_running = ["flink-*"]') == ProblemLimits(always_running=("flink-*",))


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        (
            'groups = { a = "soon" }',
            "line 4: profiles.a.problems.groups.a: 'soon' is not a valid duration: expected a duration such as 7d",
        ),
        ('groups = { a = "1m" }', "must be at least 5m, the default threshold for time lag"),
        (
            'ignore = ["one-copi:test-*"]',
            "'one-copi:test-*' does not start with a known problem kind; did you mean one-copy?",
        ),
        ("ignored = []", "unknown setting; did you mean ignore?"),
    ],
)
def test_invalid_lag_threshold_or_ignore_pattern_is_rejected_with_the_reason(
    tmp_path: Path, text: str, complaint: str
) -> None:
    with pytest.raises(ConfigError) as error:
        limits_of(tmp_path, text)
    assert complaint in str(error.value)
