import pytest

from tools.widget_gallery import Gallery


@pytest.mark.slow
@pytest.mark.extended(unless=["ansi-dark"])
@pytest.mark.parametrize("theme", ["textual-light", "ansi-dark"])
async def test_widget_gallery_opens_its_pages_and_dialogs_in_a_light_and_a_dark_theme(theme: str) -> None:
    app = Gallery()
    app.theme = theme
    async with app.run_test(size=(80, 24)) as pilot:
        await pilot.press(
            "j", "space", "t", "slash", "1", "escape", "colon", "escape", "2", "3", "t", "4", "t", "1"
        )
        for key in ("n", "ctrl+d", "v"):
            await pilot.press(key)
            assert len(app.screen_stack) == 2
            await pilot.press("escape")
            assert len(app.screen_stack) == 1
