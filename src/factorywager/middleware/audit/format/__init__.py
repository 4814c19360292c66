"""The audit log's format; `docs/reference/audit.md` describes it, for checks without this program.

A log is one sequence of records, numbered from 0, each a line of JSON.  Files hold it in pieces, the *segments*.

==============  ============================================================================================
`ratchet`       the key of each record; from a later key, no earlier one can be found
`record`        a record as a line: its members, their encryption, its code
`state`         the data for writing the next record, which neither opens nor forges an earlier one
`checking`      finds the lines of a segment that are not as they were written
==============  ============================================================================================
"""
