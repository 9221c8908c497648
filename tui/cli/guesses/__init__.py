"""Handles the command lines that users of other tools type first. Imported only if ktui's own syntax does not match.

`commands.py` works out which command is meant, from the words in `vocabulary.py`, and `errors.py` adds a pointer to
a usage error. Flags are translated in `kafka_flags.py`.

A guess runs only if it means the same as ktui's command. A different word for a change is never run, but answered
with ktui's word.
"""
