"""Leases: short-lived credentials that are obtained for one run, renewed while it lasts, and revoked at its end.

No lease is lost if a process is killed: the key that revokes it is recorded before anything is obtained. Start at
`leases`.

=====================  ==========================================================================
`lease`                the journal of leases, and the `LeaseIssuer` protocol
`openbao`              an issuer: an OpenBao server, with its database engine or its token roles
`aws` …                an issuer for each entry of `lease_record.ISSUERS`
`command`              an issuer: a program that the user specifies
`lease_ledger`         the encrypted record of the open leases of all runs
`leases.LeaseManager`  the leases of one run
=====================  ==========================================================================
"""
