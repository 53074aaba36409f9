package com.example.kvstore;

import static com.example.kvstore.KvException.ensure;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;

/**
 * The guide to queues has the meaning and the limits of each. The methods change it, and return it.
 */
public final class WorkerOptions {
  /** What the store applies. */
  final ObjectNode json = Json.object().put("claim_ttl_ms", 30_000);

  int concurrency = 16;
  long handlerTimeoutMs = Long.MAX_VALUE;
  long shutdownTimeoutMs = 20_000;

  WorkerOptions copy() {
    var copy = new WorkerOptions().concurrency(concurrency);
    copy.json.setAll(json);
    copy.handlerTimeoutMs = handlerTimeoutMs;
    copy.shutdownTimeoutMs = shutdownTimeoutMs;
    return copy;
  }

  public WorkerOptions concurrency(int jobs) {
    ensure(jobs >= 1 && jobs <= 1024, "concurrency is from 1 to 1,024");
    concurrency = jobs;
    return this;
  }

  public WorkerOptions attemptsMax(int attempts) {
    json.put("attempts_max", attempts);
    return this;
  }

  /** The delay of the first retry, and the longest one. */
  public WorkerOptions retryDelay(Duration first, Duration max) {
    json.put("retry_delay_ms", first.toMillis()).put("retry_delay_max_ms", max.toMillis());
    return this;
  }

  public WorkerOptions claimTtl(Duration ttl) {
    json.put("claim_ttl_ms", ttl.toMillis());
    return this;
  }

  public WorkerOptions handlerTimeout(Duration timeout) {
    ensure(timeout.toMillis() >= 1, "a handler's timeout is at least 1 ms");
    handlerTimeoutMs = timeout.toMillis();
    return this;
  }

  public WorkerOptions shutdownTimeout(Duration timeout) {
    shutdownTimeoutMs = timeout.toMillis();
    return this;
  }
}
