"""Times every command and screen at two sizes, beside kcat and a confluent-kafka script where they do the same.

`records.py`, `admin.py` and `console.py` have the rows, `lab.py` the cluster, and `runner.py` the measurement.
"""
