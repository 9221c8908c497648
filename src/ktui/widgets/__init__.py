"""A released name. Python runs this file only for a thread that is ahead of the import finder."""

from ktui._compat.modules import replace_placeholder

replace_placeholder(__name__)
