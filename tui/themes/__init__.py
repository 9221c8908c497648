"""Color themes and the base application class that applies them.

`palettes.py` defines ktui's own themes, `textual_themes.py` adapts Textual's, and `themed_app.py` applies a
theme and character set.
"""
