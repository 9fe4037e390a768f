# As journal.py.
module Journal
  def self.path(name) = File.join(ENV.fetch('JOURNAL'), name)

  def self.note(name, text) = File.write(path(name), "#{text}\n", mode: 'a')

  def self.now_ms = Process.clock_gettime(Process::CLOCK_MONOTONIC, :millisecond)

  def self.produce
    longest_ms = -1
    (0..).each do |number|
      break if File.exist?(path('stop'))

      began_ms = now_ms
      begin
        yield number
        note('acknowledged', number)
      rescue StandardError => e
        note('errors', e.inspect)
      end
      took_ms = now_ms - began_ms
      note('longest', longest_ms = took_ms) if number.positive? && took_ms > longest_ms
      sleep ENV.fetch('PAUSE_MS', 100).to_i / 1000.0
    end
  end
end
