"""Open transactions: whether one is live, completing or hanging, and the evidence that this verdict needs."""
