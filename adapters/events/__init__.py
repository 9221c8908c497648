"""The timeline of cluster events: what happened, in which order, and why. Start with `timeline.py`.

Entries come from the reducer's steps, event by event, not from differences between snapshots. `differ.py`
compares a topic's columns before and after each event. `changes.py` stores a burst of 100,000 changes in a few
arrays, and creates an entry only when a row is requested. Only the source that owns a field reports its
changes.

`incident_tracker.py` links changes to causes, using the brokers that each change removed or added. KRaft writes the
changes before the fencing that caused them, and polling reads brokers and topics in separate requests. An entry
without a cause is therefore displayed immediately, reported by `ktui events` slightly later, and attached to
its cause once that is seen. Sequence numbers are assigned on reporting, so a cause always has a lower number
than its effects. `incident_store.py` retains incidents within a memory limit.
"""
