"""Released functions and classes that ktui itself no longer uses, by the package that they came from."""
