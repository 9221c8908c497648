"""Everything that exists only so that the Python names of releases up to 0.6.0 keep working.

ktui itself loads none of it. At the first import of a released name, the finder in `ktui/__init__.py` starts
`modules.py`, which provides each released module and gives the live code its old names back, from four tables:

- `modules.txt` lists the modules of 0.6.0, with their internal names where an underscore in front is not enough.
- `members.toml` lists the renamed methods and properties.
- `parameters.toml` lists the renamed parameters of functions.
- `old_names.toml` lists the other modules, classes and functions that were renamed or moved.

`wrappers/` keeps released signatures on top of new implementations, and `retired/` holds what no command uses any more.
`pickles.py` loads the pickles of 0.6.0, and `stubs.py` describes the released modules to type checkers.
"""
