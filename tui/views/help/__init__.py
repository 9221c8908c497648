"""The help screen, which `view.py` generates from the command and permission registries.

`demo_hint.py` has the line of advice that `ktui demo` shows.
"""
