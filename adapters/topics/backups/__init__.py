"""Topic backups: one self-checking file with a topic's records, configs and group offsets.

`file_format.py` defines the file. `backup.py` takes a backup, `verification.py` checks one, and `upload.py` produces
its records. A restore changes the cluster, so it is an operation: `changes/operations/restore_topic.py`.
"""
