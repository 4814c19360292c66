"""Code that generates or follows pages of the documentation."""
