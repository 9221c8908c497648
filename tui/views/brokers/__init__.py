"""The broker list and the config screen of a single broker.

Start with `view.py`, which takes its table from `rows.py` and its detail panel from `details.py`.
`placement/` draws the placement map. `settings_view.py` shows one broker's configs.
"""
