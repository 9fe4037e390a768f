# A Sidekiq job; run as a program it enqueues some.
require 'sidekiq'
require_relative 'journal'

class Work
  include Sidekiq::Worker

  def perform(number) = Journal.note('done', number)
end

Journal.produce { |number| Work.perform_async(number) } if $PROGRAM_NAME == __FILE__
