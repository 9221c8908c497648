"""The results of read commands: how they are printed, and the rule that exit code 0 means a complete result."""
