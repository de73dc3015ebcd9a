/** Sidekiq with its default settings. */
import t from 'tap';
import { testWith } from '../tools.ts';
import { checkApplication } from './application.ts';

const JOBS = `
require "sidekiq"

class Report
  include Sidekiq::Job

  def perform(text)
    Sidekiq.redis do |redis|
      raise "first attempt" if text == "retried" && redis.incr("sidekiq-attempts") == 1
      redis.rpush("sidekiq-reports", text)
    end
  end
end
`;

const PRODUCER = `
require "./jobs"
require "sidekiq/api"

def reports(count) = Sidekiq.redis { |redis| Array.new(count) { redis.blpop("sidekiq-reports", timeout: 90).last } }

Report.perform_bulk((1..50).map { |n| [n] })
puts reports(50).sum(&:to_i)

Report.perform_async("retried")
retries = Sidekiq::RetrySet.new
sleep 0.1 while retries.size == 0
puts retries.first["error_message"]
retries.retry_all
puts reports(1)

Report.perform_in(1, "scheduled")
puts reports(1)

stats = Sidekiq::Stats.new
p [stats.processes_size, stats.enqueued, stats.scheduled_size, stats.retry_size]
`;

testWith(t, ['ruby', 'sidekiq'], 'jobs, a retry, a scheduled job and statistics', (t) =>
  checkApplication(t, {
    files: { 'jobs.rb': JOBS },
    worker: ['sidekiq', '-r', './jobs.rb'],
    producer: ['ruby', '-e', PRODUCER],
    output: ['1275', 'first attempt', 'retried', 'scheduled', '[1, 0, 0, 0]'],
  }),
);
