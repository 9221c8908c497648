"""The files that sandbox servers need to run.

`java.py` finds a Java runtime, `downloads.py` fetches Kafka's jars, and `class_archives.py` caches loaded
classes.
"""
