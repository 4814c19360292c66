"""The steps of `fw setup` that create or edit a checkout's dotenv files. Start at `setup_files`."""
