"""Topic definitions in Strimzi's `KafkaTopic` format, for `ktui topic export` and `ktui topic diff --source-file`.

`reading.py` and `writing.py` convert between files and the `model.py`. `exporting.py` takes the definitions from a
cluster, and `drift.py` compares them with one.
"""
