"""The available themes, and their contrast."""

import re
from itertools import product
from pathlib import Path

import pytest
from rich.color import Color as RichColor
from rich.color import ColorSystem
from textual.color import Color
from textual.theme import BUILTIN_THEMES

from ktui.adapters.common.errors import ConfigError
from ktui.tui.console.settings import ConsoleAppearance
from ktui.tui.profiles.config import Config, read_config
from ktui.tui.themes.palettes import OWN_THEMES, resolve_appearance
from ktui.tui.themes.saved_theme import save_theme
from ktui.tui.themes.textual_themes import adapt_textual_theme
from ktui.widgets.text.cells import Tone
from tests.tui.builders import small, without_broker_2
from tests.tui.harness import Console, console

ROOT = Path(__file__).resolve().parents[3]
TEXT = (
    "foreground", "foreground-muted", "text-primary", "text-secondary", "text-accent", "text-success",
    "text-warning", "text-error",
)  # fmt: skip
BACKGROUNDS = ("background", "surface", "primary-muted")
USED = frozenset((*TEXT, *BACKGROUNDS))
MIN_CONTRAST = {"ktui-dark": 4.5, "ktui-light": 4.5, "ktui-high-contrast": 7.0}


def variables(theme: str) -> dict[str, str]:
    made = OWN_THEMES[theme].to_color_system().generate()
    return {**made, **OWN_THEMES[theme].variables}


def contrast(one: str, other: str) -> float:
    """Return the WCAG 2 contrast ratio, from 1 to 21."""
    lighter, darker = sorted((luminance(one), luminance(other)), reverse=True)
    return (lighter + 0.05) / (darker + 0.05)


def luminance(colour: str) -> float:
    red, green, blue = (
        part / 12.92 if part <= 0.04045 else ((part + 0.055) / 1.055) ** 2.4
        for part in Color.parse(colour).normalized
    )
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


@pytest.mark.parametrize("theme", MIN_CONTRAST)
@pytest.mark.parametrize("colours", [ColorSystem.TRUECOLOR, ColorSystem.EIGHT_BIT])
def test_every_text_colour_has_enough_contrast_on_every_background(theme: str, colours: ColorSystem) -> None:
    """The contrast must also hold on a 256-colour terminal."""
    made = {name: as_shown(colour, colours) for name, colour in variables(theme).items() if name in USED}
    poor = {
        (text, page): round(contrast(made[text], made[page]), 1)
        for text, page in product(TEXT, BACKGROUNDS)
        if contrast(made[text], made[page]) < MIN_CONTRAST[theme]
    }
    assert poor == {}


def as_shown(colour: str, colours: ColorSystem) -> str:
    return RichColor.parse(colour).downgrade(colours).get_truecolor().hex


def test_the_terminal_theme_uses_only_named_ansi_colours() -> None:
    theme = OWN_THEMES["terminal"]
    made = variables("terminal")
    named = [made[name] for name in (*TEXT, *BACKGROUNDS)]
    assert theme.ansi
    assert all(colour.startswith("ansi_") or colour == "transparent" for colour in named)


@pytest.mark.slow
@pytest.mark.parametrize("theme", OWN_THEMES)
async def test_error_warning_and_success_text_use_the_colours_of_the_active_theme(theme: str) -> None:
    made = variables(theme)
    async with console(without_broker_2(small()), appearance=ConsoleAppearance(theme)) as shown:
        styles = shown.app.header._tones
        for tone, variable in (("bad", "text-error"), ("warn", "text-warning"), ("good", "text-success")):
            drawn = styles[tone].color  # type: ignore[index]
            assert drawn is not None
            assert drawn == Color.parse(made[variable]).rich_color


def test_error_for_an_unknown_theme_gives_the_line_number_and_the_valid_themes(tmp_path: Path) -> None:
    file = tmp_path / "config.toml"
    file.write_text("utc = true\ntheme = 'pink'")
    with pytest.raises(ConfigError, match=r"toml: line 2: theme: 'pink' is not one of ktui-dark, ktui-light"):
        resolve_appearance(read_config(file))
    assert resolve_appearance(Config(theme="Nord", file="config.toml")).theme == "nord"


@pytest.mark.extended
async def test_theme_command_selects_the_named_theme_or_the_next_theme_if_none_is_named() -> None:
    async with console(small()) as shown:
        assert shown.app.theme == "ktui-dark"
        for typed, worn in (
            ("theme light", "ktui-light"),
            ("theme", "ktui-high-contrast"),
            ("theme terminal", "terminal"),
            ("theme", "ktui-dark"),
        ):
            await shown.press("colon")
            await shown.type(typed)
            await shown.press("enter")
            assert shown.app.theme == worn
        assert "Theme: ktui-dark." in notifications(shown)
        await shown.press("colon")
        await shown.type("theme pink")
        await shown.press("enter")
        error = "Unknown theme 'pink'. Choose from: ktui-dark, ktui-light, ktui-high-contrast, terminal, textual-dark,"
        assert any(message.startswith(error) for message in notifications(shown))
        for typed, worn in (("theme nord", "nord"), ("theme mocha", "catppuccin-mocha")):
            await shown.press("colon")
            await shown.type(typed)
            await shown.press("enter")
            assert shown.app.theme == worn
            assert shown.app.current_theme.variables["text-primary"] == adapt_textual_theme(worn).primary


@pytest.mark.parametrize("name", [name for name, theme in BUILTIN_THEMES.items() if not theme.ansi])
def test_themes_borrowed_from_the_textual_library_have_enough_contrast(name: str) -> None:
    made = adapt_textual_theme(name).variables | {
        part: getattr(adapt_textual_theme(name), part) for part in ("background", "surface", "foreground")
    }
    poor = {pair for pair in product(TEXT, BACKGROUNDS) if contrast(made[pair[0]], made[pair[1]]) < 4.4}
    assert poor == set()


def notifications(shown: Console) -> list[str]:
    return [each.message for each in shown.app._notifications]


@pytest.mark.slow
def test_colour_literals_appear_only_in_the_palette_modules() -> None:
    """All other code refers to colours by their meaning."""
    literal = re.compile(r"#[0-9a-fA-F]{6}\b|\bansi_[a-z]+|rgb\(")
    homes = {"tui/themes/palettes.py", "widgets/text/tones.py"}
    sources = [*ROOT.glob("tui/**/*.py"), *ROOT.glob("widgets/**/*.py"), *ROOT.glob("tui/**/*.tcss")]
    found = {
        f"{path.relative_to(ROOT)}: {match[0]}"
        for path in sources
        if str(path.relative_to(ROOT)) not in homes
        for match in literal.finditer(path.read_text(encoding="utf-8").replace("ansi_color", ""))
    }
    assert found == set()


@pytest.mark.parametrize(
    ("colours", "configured", "worn"),
    [
        ("0;15", None, "ktui-light"),
        ("0;default;7", None, "ktui-light"),
        ("15;0", None, None),
        ("0;15", "nord", "nord"),
    ],
)
def test_light_theme_is_the_default_on_a_terminal_with_a_light_background(
    colours: str, configured: str | None, worn: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLORFGBG", colours)
    assert resolve_appearance(Config(theme=configured)).theme == worn


@pytest.mark.slow
async def test_theme_chosen_in_the_console_is_remembered_unless_the_config_file_sets_a_theme() -> None:
    async with console(small()) as shown:
        shown.app.switch_theme("nord")
    assert resolve_appearance(Config()).theme == "nord"
    configured = resolve_appearance(Config(theme="ktui-light"))
    assert configured.theme == "ktui-light"
    async with console(small(), appearance=configured) as shown:
        shown.app.switch_theme("terminal")
        await shown.until(lambda: "To keep it" in shown.text)
    assert resolve_appearance(Config()).theme == "nord"


def test_a_saved_theme_that_no_longer_exists_is_ignored() -> None:
    assert save_theme("pink")
    assert resolve_appearance(Config()).theme is None


@pytest.mark.slow
@pytest.mark.parametrize("theme", OWN_THEMES)
async def test_steady_sparkline_is_visible_but_dimmer_than_one_that_changed(theme: str) -> None:
    async with console(small(), appearance=ConsoleAppearance(theme)) as shown:
        steady, changed = (shown.app.header._tones[tone] for tone in (Tone.STEADY, Tone.ACCENT))
    if OWN_THEMES[theme].ansi:
        assert (bool(steady.dim), bool(changed.dim)) == (True, False)
        return
    page = variables(theme)["background"]
    dim, bright = (contrast(each.color.get_truecolor().hex, page) for each in (steady, changed) if each.color)
    assert 3 <= dim <= bright / 1.5
