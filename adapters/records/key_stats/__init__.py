"""Key frequencies, record sizes and skew of a topic, estimated from a bounded sample.

Start with `sampler.py`, whose `sample_keys` returns the `KeyStats` of `model.py`. `write_window.py` finds how much
each partition was written, `sample_ranges.py` chooses the offsets to read, `metered_reader.py` fetches them,
`counter.py` and `tally.py` count what was read, and `skew.py` names the cause of a skew.
"""
