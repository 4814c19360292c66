"""The everyday screens, as transcripts that run at a pseudo-terminal. `transcript.py` describes their format."""
