"""The audit log's file format, and the formats in which it is exported. There is no I/O.

A log is one sequence of records, numbered from 0, each a line of JSON.  Files hold it in pieces, the *segments*.

==============  ============================================================================================
`ratchet`       the key of each record; from a later key, no earlier one can be found
`record`        a record as a line: its fields, their encryption, its authentication code
`state`         the data for writing the next record, which neither opens nor forges an earlier one
`checking`      finds the lines of a segment that are not as they were written
==============  ============================================================================================
"""
