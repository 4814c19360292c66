# `ruby probe.rb LOADER NAME...` loads the dotenv files of the current folder as an app would, and prints the variables.
require "json"

loader, *names = ARGV
if loader == "foreman"
  require "foreman/engine"
  engine = Foreman::Engine.new
  engine.load_env(".env")
  ENV.update(engine.env)
else
  require "dotenv"
  mode = ENV.fetch("APP_ENV")
  # The files of dotenv-rails, which needs Rails to run.
  Dotenv.load(*[".env.#{mode}.local", (".env.local" unless mode == "test"), ".env.#{mode}", ".env"].compact)
end
puts "\nPROBE:" + JSON.generate(names.to_h { |name| [name, ENV[name]] })
