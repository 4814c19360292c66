# Expands the references that `fw import` leaves in dotenv files for foreman, which would pass their text on to its
# processes, and lets a profile win over .env (see delivery/foreman.py).
# `fw run` adds this file to RUBYOPT only where a project needs it.
if [$0, *ARGV].any? { |word| word.b.end_with?("foreman") }
  module Foreman
    class Env
      prepend(Module.new do
        def initialize(filename)
          super
          is_base = ENV.fetch("FW_FOREMAN_FILES", "").b.split("\n").any? { |path| File.identical?(path, filename) }
          @from_profile = is_base ? ENV.fetch("FW_FOREMAN_VARIABLES", "").split : []
        end

        def entries
          super do |name, value|
            variable = value.b[/\A\$\{((?:TURBO_)?FW_\w+_[0-9A-F]{8})\}\z/, 1]
            variable = name if @from_profile.include?(name)
            yield name, variable ? ENV.fetch(variable, value) : value
          end
        end
      end)
    end
  end
end
