"""Search files, git, archives, logs and processes for copies of stored values, and report them."""
