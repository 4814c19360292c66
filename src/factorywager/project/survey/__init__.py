"""What a project's code, scripts and commands reveal about its use of dotenv files and variables."""
