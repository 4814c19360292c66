"""Keep two stores in step, by a three-way merge of their present entries with those that both held last time.

======================  =============================================================================================
`pairing.Pairing`       two services, the entries in common, and the direction of changes; from the project's file
`side.Side`             one of the two: its entries by fingerprints, and changes of an entry from a known state
`merging`               the change that follows for one entry, and the reasons to hold it back
`base.Base`             the entries as both held them when last in step, in the sealed records
`course.Course`         the earlier runs, and which of them each side has seen: a store may be an older copy
`applied.Applied`       the record of one change, so that it can be undone
`applied.SyncAttempt`   a run that is under way, so that one that was killed in vain is known
`syncs.Syncs`           plans, applies, undoes, under one lock
`execution.Execution`   makes the changes of a plan, and writes down what is in step
`undoing`               restores the entries that a run has changed
======================  =============================================================================================

Three fingerprints tell what happened to an entry: here, there, and last time.  The last one is written after each
change.  So a process that is killed in between leaves an entry that is the same in both stores, which the next plan
finds.  A store that reports revisions (`abilities.Revises`) is asked for values only where one has changed.
"""
