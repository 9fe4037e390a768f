# The Sidekiq job of the application tests, with sentinels if there are any.
require 'sidekiq'
require_relative '../../../e2e/applications/sidekiq_jobs'

sentinels = ENV.fetch('SENTINEL_PORTS').split.map { |port| { host: '127.0.0.1', port: port.to_i } }
Sidekiq.redis = { url: ENV.fetch('REDIS_URL'), sentinels: sentinels } unless sentinels.empty?

Journal.produce { |number| Work.perform_async(number) } if $PROGRAM_NAME == __FILE__
