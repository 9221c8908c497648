"""`ktui watch`: metrics, alerts and recordings while nobody looks."""
