"""The configuration reference is complete, and the manual's examples of config.toml are valid."""

import re
from pathlib import Path
from typing import Final

import pytest

from ktui.tui.actions import paths
from ktui.tui.profiles import config, problem_table, profile, secret_sources

ROOT: Final = Path(__file__).resolve().parents[1]
REFERENCE: Final = ROOT / "docs/reference/configuration.md"
EXAMPLES: Final = [
    pytest.param(example, id=f"{page.stem}-{number}")
    for page in sorted((ROOT / "docs").rglob("*.md"))
    for number, example in enumerate(re.findall(r"^```toml\n(.*?)^```", page.read_text(), re.M | re.S))
    if page == REFERENCE or (example.startswith("[profiles.") and "bootstrap_servers" in example)
]


def documented(heading: str) -> set[str]:
    """Return the names in the first column of the tables under a heading of the reference."""
    section = REFERENCE.read_text().partition(f"# {heading}\n")[2].partition("\n## ")[0]
    return set(re.findall(r"^\| `(\w+)` \|", section, re.MULTILINE))


@pytest.mark.parametrize(
    ("heading", "keys"),
    [
        ("Top-level keys", config.SETTINGS),
        ("Profile keys", profile.SETTINGS),
        ("Lag thresholds and ignored problems", problem_table.SETTINGS),
        ("Secrets", secret_sources.SOURCES),
    ],
)
def test_config_reference_lists_exactly_the_accepted_keys(heading: str, keys: tuple[str, ...]) -> None:
    assert documented(heading) == set(keys)


@pytest.mark.slow
def test_config_reference_lists_every_environment_variable() -> None:
    sources = (path for package in ("adapters", "tui", "widgets") for path in (ROOT / package).rglob("*.py"))
    used = {name for path in sources for name in re.findall(r'"(KTUI_[A-Z_]+)"', path.read_text())}
    internal = {paths.VARIABLE}  # `ktui serve` sets it for its own child processes
    listed = {name for name in documented("Environment variables") if name.startswith("KTUI_")}
    assert listed == used - internal


@pytest.mark.parametrize("example", EXAMPLES)
def test_documented_config_examples_are_valid(example: str, tmp_path: Path) -> None:
    file = tmp_path / "config.toml"
    file.write_text(example)
    assert config.read_config(file).profiles
