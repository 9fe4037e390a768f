# A cache of the kind that Rails has: fragments are written by MSET, read by MGET and found by SCAN.
require 'redis'
require_relative 'journal'

redis = Redis.new(url: ENV.fetch('REDIS_URL'))
Journal.produce do |number|
  fragments = %w[posts users tags].to_h { |kind| ["views/#{kind}/#{number}", number.to_s] }
  redis.mapped_mset(fragments)
  raise 'it read something else' unless redis.mapped_mget(*fragments.keys) == fragments
end
keys = redis.scan_each(match: 'views/posts/*').to_a.uniq
redis.mget(keys).each { |number| Journal.note('done', number) }
raise 'not all were deleted' unless redis.del(keys) == keys.size
