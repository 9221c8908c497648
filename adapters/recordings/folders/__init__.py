"""Weeks of one cluster: a folder with a recording for each hour, named after the moment at which it begins.

Each file is a whole recording that can be copied and played alone. Old ones are deleted, so that nothing is ever copied
to make room. Played together they are one tape.
"""
