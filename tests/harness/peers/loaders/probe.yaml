services:
  app:
    image: none
    env_file: .env
