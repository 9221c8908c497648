"""Dead letters: the topics that hold them, their causes, each beside its original, and sending them back."""
