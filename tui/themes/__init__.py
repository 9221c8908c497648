"""Color themes and the base application class that applies them.

`palettes.py` defines ktui's own themes, `textual_themes.py` adapts Textual's, and `themed_app.py` applies a
theme and character set.
"""

from ktui import old_names_of

# A released module had this package's name, and the import hook resolves old names only in modules.
__getattr__ = old_names_of(__name__)
