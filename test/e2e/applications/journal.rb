# As journal.py.
module Journal
  def self.path(name) = File.join(ENV.fetch('JOURNAL'), name)

  def self.note(name, text) = File.write(path(name), "#{text}\n", mode: 'a')

  def self.produce
    (0..).each do |number|
      break if File.exist?(path('stop'))

      begin
        yield number
        note('acknowledged', number)
      rescue StandardError => e
        note('errors', e.inspect)
      end
      sleep 0.1
    end
  end
end
