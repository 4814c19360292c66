"""The audit log's file format, and the formats in which it is exported. There is no I/O.

A log is one sequence of records, numbered from 0, each a line of JSON.  Files hold it in pieces, the *segments*.

==============  ============================================================================================
`ratchet`       derives each record's key; a later key does not reveal earlier ones
`record`        a record as a line: its fields, their encryption, its authentication code
`state`         what is needed to write the next record; it cannot decrypt or forge earlier ones
`checking`      finds the modified or missing records in a segment
==============  ============================================================================================
"""
