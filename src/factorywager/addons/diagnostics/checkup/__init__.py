"""`fw checkup`: find the credentials that any program running as this user can read, and say how to fix each.

`locations` lists the files that have a fix of their own, and `scope` chooses the others.  `search` finds both, and
`reading` turns a file into `Exposure` rows.  `advice` gives each row its fix.  Nothing here writes, prompts or keeps
a value.
"""
