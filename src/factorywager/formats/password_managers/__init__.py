"""The databases and exports of password managers and authenticator apps. `items` has what they share."""
