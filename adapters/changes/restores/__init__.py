"""The parts of restoring a topic from a backup: the request, its target and the checks."""
