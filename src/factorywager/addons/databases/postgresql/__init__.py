"""PostgreSQL's protocol: `session` logs in and changes passwords; the other modules are the parts of a login."""
