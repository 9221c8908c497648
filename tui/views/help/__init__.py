"""The help screen, which `view.py` generates from the command and permission registries."""
