"""The store for AWS Secrets Manager and Parameter Store. Start at `store`."""
