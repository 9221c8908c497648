"""The code that the operations on topics and configs share.

`configs.py` reads and formats configs, `definition.py` saves a topic's definition before it is deleted, and
`warnings.py` builds the warnings for creating and deleting topics.
"""
