# Rails' cache store, with its default timeout of one second and no retries.
# It deletes by pattern with a SCAN of 1,000 keys and one DEL for each page.

begin
  require 'active_support'
  require 'active_support/cache'
  require 'active_support/notifications'
  require 'redis'
rescue LoadError
  abort 'install the packages ruby-activesupport and ruby-redis to run rails'
end

ENTRIES = 3000
ENTRIES_PER_REQUEST = 100
# Rails logs a failed request, and treats it as a miss. That must not pass for a deletion, and Rails ignores what a handler raises.
FAILURES = []
RECORD = ->(exception:, **) { FAILURES << exception }

$stdout.sync = true

# Prints the result for report.ts.
def check(name)
  FAILURES.clear
  yield
  raise FAILURES.first unless FAILURES.empty?

  puts "pass\t#{name}"
rescue StandardError => e
  puts "fail\t#{name}\t#{e.class}: #{e.message.tr("\n", ' ')}"
end

def equal(actual, expected)
  raise "expected #{expected.inspect}, got #{actual.inspect}" unless actual == expected
end

def store(address, namespace)
  ActiveSupport::Cache.lookup_store(:redis_cache_store, url: "redis://#{address}", namespace: namespace, error_handler: RECORD)
end

def slices(folder)
  (1..ENTRIES).map { |id| "#{folder}/#{id}" }.each_slice(ENTRIES_PER_REQUEST)
end

def fill(cache, folder)
  slices(folder).each { |names| cache.write_multi(names.to_h { |name| [name, "<p>#{name}</p>"] }) }
end

def count(cache, folder)
  slices(folder).sum { |names| cache.read_multi(*names).size }
end

first, second = ARGV.map { |address| store(address, 'shop') }
blog = store(ARGV.last, 'blog')

# This comes first, because a server that has not compiled its code yet is slowest.
check 'clear empties its namespace, and no other' do
  blog.write('post', 'kept')
  fill(first, 'views')
  equal count(second, 'views'), ENTRIES
  first.clear
  equal [count(second, 'views'), blog.read('post')], [0, 'kept']
end

check 'delete_matched deletes only the matching entries' do
  first.write('users/1', 'kept')
  fill(first, 'products')
  equal count(first, 'products'), ENTRIES
  second.delete_matched('products/*')
  equal [count(first, 'products'), first.read('users/1')], [0, 'kept']
end

check 'fetch computes a value once for both instances' do
  equal [first.fetch('price', expires_in: 60) { 1 }, second.fetch('price') { 2 }], [1, 1]
end

check 'unless_exist admits one writer' do
  equal [first, second].map { |cache| cache.write('owner', 'me', unless_exist: true) }, [true, false]
end

check 'both instances share a counter' do
  equal [first.increment('visits', 5, expires_in: 60), second.decrement('visits')], [5, 4]
end

puts 'done'
