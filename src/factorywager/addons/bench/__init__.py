"""Benchmarks: the measurement code shared by `fw store bench` and the project's own `benchmarks/`.

measure.py   cases, interleaved rounds and statistics
cases.py     `CaseSet`, a collection of cases, and `Bench`, which measures one store
library.py   this library's cases
peers.py     the alternatives: environment variables, a .env file, other programs
baseline.py  the time that the Secret Service daemon itself takes
worker.py    cases that another process measures and reports over a pipe
launcher.py  the duration and peak memory of whole processes
scratch.py   the temporary service with its test values
report.py    the JSON document and the table
analysis.py  the explanation of the results
chart.py     the bar chart, as SVG and as text
"""
