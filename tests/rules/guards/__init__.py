"""One short test for each condition that keeps a value from being lost, leaked or given to the wrong program."""
