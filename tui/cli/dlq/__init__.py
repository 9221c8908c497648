"""`ktui dlq`."""
