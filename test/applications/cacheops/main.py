"""Two Django processes that share a database, and cache its queries with django-cacheops through different nodes."""
import multiprocessing
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import django
from django.conf import settings

settings.configure(
    INSTALLED_APPS=["cacheops", "shop"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.sqlite"}},
    CACHEOPS_REDIS=f"redis://{sys.argv[1 if __name__ == '__main__' else 2]}/1",
    CACHEOPS={"shop.*": {"ops": "all", "timeout": 3600}},
)
django.setup()

from cacheops import cached, cached_as, invalidate_all, invalidate_model, invalidate_obj
from checks import check, equal
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext
from shop.models import Product


def prices(shelf):
    with CaptureQueriesContext(connection) as queries:
        found = [product.price for product in Product.objects.filter(shelf=shelf)]
    return found, "database" if len(queries) else "cache"


def serve(pipe):
    """The second process: reads each shelf that the first one names."""
    for shelf in iter(pipe.recv, None):
        try:
            pipe.send(prices(shelf))
        except Exception as error:
            pipe.send(repr(error))


def check_queries(prices_elsewhere):
    def cached_product(shelf):
        product = Product.objects.create(shelf=shelf, price=1)
        equal(prices(shelf), ([1], "database"))
        equal(prices_elsewhere(shelf), ([1], "cache"))
        return product

    def stale_product(shelf):
        product = cached_product(shelf)
        Product.objects.filter(shelf=shelf).update(price=2)  # Bypasses cacheops.
        equal(prices_elsewhere(shelf), ([1], "cache"))
        return product

    with check("a query is cached for both processes"):
        cached_product(1)

    with check("save and delete invalidate only the queries that match"):
        product = cached_product(2)
        product.price = 2
        product.save()
        equal(prices_elsewhere(2), ([2], "database"))
        product.delete()
        equal(prices_elsewhere(2), ([], "database"))
        equal(prices_elsewhere(1), ([1], "cache"))

    with check("a transaction invalidates when it commits"):
        product = cached_product(3)
        with transaction.atomic():
            product.delete()
            equal(prices_elsewhere(3), ([1], "cache"))
        equal(prices_elsewhere(3), ([], "database"))

    with check("invalidate_obj"):
        invalidate_obj(stale_product(4))
        equal(prices_elsewhere(4), ([2], "database"))

    with check("invalidate_model"):
        stale_product(5)
        invalidate_model(Product)
        equal(prices_elsewhere(5), ([2], "database"))

    with check("a query that is cached again during invalidate_model can still be invalidated"):
        # One UNLINK removes the results and their index. If that is not atomic, a new result can lose its index entry.
        shelves = range(100, 250)
        Product.objects.bulk_create(Product(shelf=shelf, price=0) for shelf in shelves)
        for price in range(4):
            equal([shelf for shelf in shelves if prices(shelf) != ([price], "database")], [])
            with ThreadPoolExecutor(1) as pool:
                invalidation = pool.submit(invalidate_model, Product)
                while not invalidation.done():
                    for shelf in shelves[::15]:
                        prices_elsewhere(shelf)
                invalidation.result()
            Product.objects.update(price=price + 1)
            invalidate_model(Product)

    with check("invalidate_obj and invalidate_model remove 1,500 cached queries"):
        product = cached_product(6)
        for invalidate in (lambda: invalidate_obj(product), lambda: invalidate_model(Product)):
            with CaptureQueriesContext(connection) as queries:
                for limit in range(1500):
                    Product.objects.filter(shelf=6, price__lt=limit).count()
            equal(len(queries), 1500)
            invalidate()
            equal(prices_elsewhere(6), ([1], "database"))

    with check("invalidate_all"):
        stale_product(7)
        invalidate_all()
        equal(prices_elsewhere(7), ([2], "database"))


def check_functions():
    calls = []

    def count_calls():
        calls.append(None)
        time.sleep(0.2)
        return len(calls)

    with check("@cached keeps a result until it is invalidated"):
        function = cached(timeout=3600)(count_calls)
        equal([function(), function()], [1, 1])
        function.invalidate()
        equal(function(), 2)

    with check("@cached_as with keep_fresh follows its query"):
        calls.clear()
        function = cached_as(Product.objects.filter(shelf=8), keep_fresh=True)(count_calls)
        equal([function(), function()], [1, 1])
        Product.objects.create(shelf=8, price=1)
        equal(function(), 2)

    with check("@cached_as with a lock computes once for concurrent callers"):
        calls.clear()
        function = cached_as(Product, lock=True)(count_calls)
        with ThreadPoolExecutor(5) as pool:
            equal(list(pool.map(lambda _: function(), range(5))), [1] * 5)


def main():
    with connection.schema_editor() as editor:
        editor.create_model(Product)
    context = multiprocessing.get_context("spawn")
    pipe, other_end = context.Pipe()
    context.Process(target=serve, args=(other_end,), daemon=True).start()
    other_end.close()

    def prices_elsewhere(shelf):
        pipe.send(shelf)
        return pipe.recv()

    check_queries(prices_elsewhere)
    check_functions()
    pipe.send(None)
    print("done")


if __name__ == "__main__":
    main()
