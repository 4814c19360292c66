"""Made-up values that clients parse: bot tokens, webhook URLs and a DSN."""

KEY, HEX = "MadeUp7Qb2" * 2 + "aZ93", "9f3c5a7e" * 4
TELEGRAM = f"7204518396:AA{KEY}-_x4Rt8Wq"
SLACK = f"https://hooks.slack.com/services/T04MADEUP/B07MADEUP99/{KEY}"
DISCORD = f"https://discord.com/api/webhooks/9283746509182736455/{KEY * 2}-_{KEY[:18]}"
SENTRY = f"https://{HEX}@o450.ingest.us.sentry.io/4507654321"
