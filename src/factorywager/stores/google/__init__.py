"""The store for Google Cloud Secret Manager. Start at `store`."""
