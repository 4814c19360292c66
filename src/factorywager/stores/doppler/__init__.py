"""The store for Doppler. Start at `store`."""
