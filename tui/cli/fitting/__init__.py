"""Fits the output of commands to the terminal. Output to a pipe or a file is never changed."""
