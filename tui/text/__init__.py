"""Text formatting shared by screens and commands: numbers, times, states, events and read failures.

Start with `formats.py` and `times.py`. All text from a cluster must pass through `sanitise.safe`.
"""
