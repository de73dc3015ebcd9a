/** An application for each Python library, with its default settings. */
import type { Application } from './application.ts';

const PREAMBLE = `
import os, time
from redis import Redis
url = os.environ["REDIS_URL"]
# The default of 5 s could end a wait for a worker that is still starting.
redis = Redis.from_url(url, socket_timeout=None)

def fail_once(name):
    if redis.incr(name + "-attempts") == 1:
        raise ValueError("first attempt")
    return "retried"
`;

function python(parts: { tasks: string; worker: string; producer: string; output: string[] }): Application {
  return {
    files: { 'tasks.py': PREAMBLE + parts.tasks },
    worker: ['python3', '-m', ...parts.worker.split(' ')],
    producer: ['python3', '-c', `from tasks import *${parts.producer}`],
    output: parts.output,
  };
}

const rq = python({
  tasks: `
REDIS_URL = url

def add(a, b):
    return a + b
`,
  worker: 'rq.cli worker --with-scheduler --config tasks',
  producer: `
from datetime import timedelta
from rq import Queue, Retry, Worker
queue = Queue(connection=redis)
result = lambda job: job.latest_result(timeout=90)

print([result(job).return_value for job in [queue.enqueue(add, n, n) for n in range(3)]])
delayed = queue.enqueue_in(timedelta(seconds=1), add, 1, 2)
print(result(queue.enqueue(add, 3, 4, depends_on=delayed)).return_value, delayed.return_value())
retried = queue.enqueue(fail_once, "rq", retry=Retry(max=1))
while not retried.is_finished:
    time.sleep(0.1)
print(retried.return_value())
print(result(queue.enqueue(add, 1, "x")).type.name, queue.failed_job_registry.count, len(queue), Worker.count(redis))
`,
  output: ['[0, 2, 4]', '7 3', 'retried', 'FAILED 1 0 1'],
});

const celery = python({
  tasks: `
from celery import Celery, chord
app = Celery("tasks", broker=url, backend=url)

@app.task
def add(a, b):
    return a + b

@app.task
def total(numbers):
    return sum(numbers)

@app.task(autoretry_for=[ValueError], default_retry_delay=0.1)
def flaky():
    return fail_once("celery")
`,
  // The default is a process for each core.
  worker: 'celery -A tasks worker --concurrency 2',
  producer: `
print(add.delay(4, 4).get(90), add.apply_async((1, 2), countdown=0.5, priority=6).get(90), flaky.delay().get(90))
print((add.s(1, 1) | add.s(3))().get(90), chord(add.s(n, n) for n in range(10))(total.s()).get(90))
print(*app.control.ping(timeout=90, limit=1)[0].values())
`,
  output: ['8 3 retried', '5 90', "{'ok': 'pong'}"],
});

const huey = python({
  tasks: `
from huey import RedisHuey
huey = RedisHuey("app", url=url)

@huey.task()
@huey.lock_task("adding")
def add(a, b):
    return a + b

@huey.task(retries=1)
def flaky():
    redis.rpush("huey-reports", fail_once("huey"))
`,
  worker: 'huey.bin.huey_consumer tasks.huey',
  producer: `
result = lambda handle: handle.get(blocking=True, timeout=90)
print(result(add(1, 2)), result(add.schedule((2, 3), delay=1)), result(huey.enqueue(add.s(1, 1).then(add, 5))))
flaky()
print(redis.blpop("huey-reports")[1].decode(), huey.pending_count(), huey.scheduled_count())
`,
  output: ['3 5 [2, 7]', 'retried 0 0'],
});

const dramatiq = python({
  tasks: `
import dramatiq
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import Results
from dramatiq.results.backends import RedisBackend
broker = RedisBroker(url=url)
broker.add_middleware(Results(backend=RedisBackend(url=url), store_results=True))
dramatiq.set_broker(broker)

@dramatiq.actor
def add(a, b):
    return a + b

@dramatiq.actor(min_backoff=100)
def flaky():
    return fail_once("dramatiq")
`,
  worker: 'dramatiq tasks --processes 1',
  producer: `
messages = [add.send(1, 2), add.send_with_options(args=(2, 3), delay=100), flaky.send()]
broker.join("default")
print(*(message.get_result(block=True) for message in messages))
`,
  output: ['3 5 retried'],
});

const redisLock = python({
  tasks: `
from redis_lock import Lock

def count():
    for _ in range(20):
        with Lock(redis, "counter"):
            redis.set("lock-count", int(redis.get("lock-count") or 0) + 1)

if __name__ == "__main__":
    redis.set("lock-started", 1)
    count()
    redis.set("lock-finished", 1)
`,
  worker: 'tasks',
  producer: `
def wait_for(key):
    while not redis.exists(key):
        time.sleep(0.01)

wait_for("lock-started")
count()
wait_for("lock-finished")
with Lock(redis, "counter", expire=60, auto_renewal=True):
    print(int(redis.get("lock-count")), Lock(redis, "counter").acquire(timeout=1))
`,
  output: ['40 False'],
});

/** By the requirement that installs the library. */
export const PYTHON_APPLICATIONS = {
  'rq==3.1.0': rq,
  'celery==5.7.0': celery,
  'huey==3.6.3': huey,
  'dramatiq==2.2.1': dramatiq,
  'python-redis-lock==4.0.1': redisLock,
};
