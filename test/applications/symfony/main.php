<?php
// Symfony's tag-aware cache under eviction. Its items have a TTL and its tag sets have none.
// If a server evicts a tag set, Symfony can no longer invalidate the items with that tag.

use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

const SIZE_MIB = 2;
const PRODUCTS = 20;
const PAGE_BYTES = 4000;
const PAGES_PER_STEP = 10;

if (!extension_loaded('redis') || !@include 'Symfony/Component/Cache/autoload.php') {
    fwrite(STDERR, "install the packages php-redis and php-symfony-cache to run symfony\n");
    exit(1);
}

/** Prints the result for report.ts. */
function check(string $name, callable $body): bool
{
    try {
        $body();
        echo "pass\t$name\n";
        return true;
    } catch (Throwable $error) {
        echo "fail\t$name\t", strtr($error->getMessage(), "\n", ' '), "\n";
        return false;
    }
}

function equal(mixed $actual, mixed $expected): void
{
    if ($actual !== $expected) {
        throw new Exception('expected '.json_encode($expected).', got '.json_encode($actual));
    }
}

/** Symfony logs a failed request, and treats it as a miss. That must not pass for an eviction or an invalidation. */
class ThrowingLogger extends Psr\Log\AbstractLogger
{
    public function log($level, $message, array $context = []): void
    {
        if ($level === Psr\Log\LogLevel::WARNING) {
            throw new Exception($message);
        }
    }
}

function openPool(Redis $redis): RedisTagAwareAdapter
{
    $pool = new RedisTagAwareAdapter($redis, 'shop');
    $pool->setLogger(new ThrowingLogger());
    return $pool;
}

function declareCache(Redis $redis, string $pattern): void
{
    $settings = $redis->config('GET', 'cache-keys')
        ? ['cache-keys' => "$pattern,volatile,size=".SIZE_MIB.'mb']
        : ['maxmemory-policy' => 'volatile-lru', 'maxmemory' => $redis->info()['used_memory'] + (SIZE_MIB << 20)];
    foreach ($settings as $name => $value) {
        $redis->config('SET', $name, "$value") || throw new Exception($redis->getLastError());
    }
}

function names(string $kind, int $count): array
{
    return array_map(fn ($i) => "$kind.$i", range(1, $count));
}

function save(RedisTagAwareAdapter $pool, array $keys, string $value, string $tag): void
{
    foreach ($pool->getItems($keys) as $item) {
        $pool->saveDeferred($item->set($value)->tag($tag));
    }
    equal($pool->commit(), true);
}

function hits(RedisTagAwareAdapter $pool, array $keys): int
{
    return count(array_filter([...$pool->getItems($keys)], fn ($item) => $item->isHit()));
}

function run(string $scope, int $database, string $prefix, array $addresses): void
{
    $clients = array_map(fn ($address) => RedisAdapter::createConnection("redis://$address/$database"), $addresses);
    [$one, $two] = array_map('openPool', $clients);
    // Long names make their tag set larger than a page, because Quoral prefers large victims.
    $products = names(str_repeat('product', 100), PRODUCTS);
    $pages = [];

    $isStored = check("$scope: stores tagged items", function () use ($clients, $database, $prefix, $one, $two, $products) {
        declareCache($clients[0], "$database:$prefix*");
        save($one, $products, 'old', 'products');
        equal(hits($two, $products), PRODUCTS);
    });
    if (!$isStored) {
        return;
    }

    // The products stay in use, so their tag set becomes the oldest key.
    check("$scope: evicts unused items, and keeps those in use", function () use ($clients, $one, $two, $products, &$pages) {
        $capacity = (SIZE_MIB << 20) / PAGE_BYTES;
        $deadline = time() + 120;
        for ($step = 0; count($pages) - $clients[0]->dbSize() < 2 * $capacity; ++$step) {
            time() < $deadline || throw new Exception('too few items were evicted');
            $batch = names("page.$step", PAGES_PER_STEP);
            save($one, $batch, str_repeat('p', PAGE_BYTES), 'pages');
            array_push($pages, ...$batch);
            equal(hits($two, $products), PRODUCTS);
            // Redis's LRU clock counts whole seconds, so an item must live for several.
            usleep(100_000);
        }
    });

    check("$scope: serves no invalidated item", function () use ($one, $two, $products) {
        equal(hits($two, $products), PRODUCTS);
        equal($one->invalidateTags(['products']), true);
        equal(hits($two, $products), 0);
    });

    check("$scope: invalidates a tag whose items are partly evicted", function () use ($one, $two, $pages) {
        equal(hits($one, $pages) > 0, true);
        equal($two->invalidateTags(['pages']), true);
        equal(hits($one, $pages), 0);
    });

    check("$scope: computes, deletes and clears items", function () use ($one, $two, $products) {
        equal($one->get('price', fn () => 1), 1);
        equal($two->get('price', fn () => 2), 1);
        save($one, $products, 'new', 'products');
        equal($two->deleteItem($products[0]), true);
        equal(hits($one, $products), PRODUCTS - 1);
        equal($two->clear(), true);
        equal(hits($one, $products), 0);
    });
}

run('a whole database', 1, '', array_slice($argv, 1));
run('a prefix', 0, 'shop:', array_slice($argv, 1));
echo "done\n";
