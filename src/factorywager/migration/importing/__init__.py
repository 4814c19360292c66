"""`import`: move the secrets of a project's dotenv files into the store, so that its programs behave as before."""
