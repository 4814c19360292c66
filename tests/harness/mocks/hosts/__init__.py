"""Mock APIs of GitHub Actions, Vercel and Cloudflare Workers, as far as their CLIs need them to manage secrets.

The responses have the fields that gh, vercel and wrangler read. So a test sees what each CLI sends, and not what
the real service accepts: the mocks have no limits on names or sizes.
"""
