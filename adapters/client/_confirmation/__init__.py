"""Confirms one broker's metadata with other brokers.

A broker that has lost the controller or ZooKeeper keeps serving its last view of the cluster without any error,
including the leaderships that it has lost. Only another broker can reveal that.

`confirm.py` is the entry point. `witnesses.py` collects the views, `comparison.py` orders them without any I/O, and
`model.py` has the result. The pool remembers stale brokers in `connections/_stale_brokers.py`.
"""
