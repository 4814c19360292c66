"""The names and lines of dotenv files, and how each loader reads them. No I/O."""
