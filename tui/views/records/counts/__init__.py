"""The screen that counts the records of a tail by their fields."""
