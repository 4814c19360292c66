"""The store for the Secret objects of a Kubernetes cluster. Start at `store`."""
