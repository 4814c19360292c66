"""Keep two stores in sync, with a three-way merge of their current entries and the last synced state.

Start at `syncer`.

========================  =========================================================================
`remote.SyncRemote`       the two services and the direction of changes, from the manifest
`side.SyncSide`           one of the two stores: fingerprints of its entries, and conditional writes
`merging`                 the change that each entry needs, and the reasons to hold it back
`one_way.Transfer`        what `team push` and `team pull` do with each of these changes
`base.SyncBase`           the last synced state of each entry, in the encrypted records
`history.SyncHistory`     earlier syncs, and which each side has seen: a store may have been restored
`record.AppliedChange`    the journal record of one change, so that it can be undone
`record.SyncAttempt`      marks a sync in progress, so that one killed before any change is noticed
`syncer.Syncer`           plans, applies and undoes, under one lock
`batch.SyncBatch`         applies the changes of many remotes together, as for a workspace's apps
`execution.PlanExecutor`  makes the changes of a plan, and records what is in sync
`undo`                    restores the entries that a sync has changed
========================  =========================================================================

Three fingerprints tell what happened to an entry: local ("here"), remote ("there"), and last synced. The last one is
written after each change. So a process that is killed in between leaves an entry that is the same in both stores,
which the next plan finds. From a store that reports revisions, only the values that have changed are read.
"""
