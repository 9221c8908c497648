"""The presentation of cluster problems as text, lines and JSON, shared by several screens and commands.

Start with `descriptions.py`, which provides each problem's title, impact and next step. `verdict.py` builds the
header's summary.
"""
