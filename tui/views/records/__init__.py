"""The screens and forms for records: the tail, its counts, producing and resending."""
