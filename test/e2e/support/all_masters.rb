# redis-rb as a cluster client, with its commands for all masters: all_masters.rb PORT. Prints what it found, as JSON.
require 'json'
require 'redis'

client = Redis.new(cluster: ["redis://127.0.0.1:#{ARGV[0]}"])
names = (0...100).map { |i| "item:#{i}" }
names.each { |name| client.set(name, 1) }
found = client.scan_each.to_a.uniq.size
counted = client.dbsize
client.flushall
left = names.count { |name| client.exists?(name) }
puts JSON.generate(masters: client.connection.size, found: found, counted: counted, left: left)
