"""Rotation: replace a credential in the store and at its target, so that neither value is ever lost.

::

    planned ──► minted ──► installing ──► installed ──► publishing ──► draining ──► revoking ──► done
    the old     the new    it is sent     the target    entries are    the old      the old
    value is    value is   to the         accepts it    written and    one stays    one is
    saved       saved      target                       read back      valid        revoked

Each state is written to a journal before the next step, and every step can be repeated. So a rotation that was killed
can be resumed or undone from any point. After an undo the target accepts the old value again, the entries hold it,
and the new one is revoked.

A target accepts a value, rejects it, or fails. A failure changes nothing. Start at `state_machine`.

=================  ===================================================================
`driver`           the interface of a target: five operations, and how it behaves
`drivers/`         one module per kind of target
`embedded_secret`  replace one secret inside a URL or document
`record`           the journal record of a rotation
`state_machine`    the states above, forward and back
`mirror`           the copies in a second store, which a rotation writes too
`host_guard`       asks the push records before a value stops working
`deployed_values`  which variables of a host may have an entry's old value
`claims`           one machine at a time, where several share a store
`rotations`        start, resume and undo one store's rotations, one process at a time
`schedule`         the rotations that a manifest requires
`stray_values`     the exposed values that are not in this checkout's team files
`exposure`         what `status` says about `rotate --exposed`, which is in `commands/exposed.py`
`revocation`       revoke old values through their issuers' APIs
=================  ===================================================================

The database protocols that the drivers speak are in `factorywager.addons.databases`.
"""
