"""`fw checkup`: find the credentials that any program running as this user can read, and say how to fix each.

`locations` lists the files in which tools keep credentials, `search` finds those and the files of projects, and
`reading` turns a file into `Exposure` rows.  `advice` gives each row its fix.  Nothing here writes, prompts or keeps
a value.
"""
