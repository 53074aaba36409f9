package com.example.kvstore;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.PrintStream;
import java.math.BigInteger;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** This client's driver for the conformance suite. tests/README.md describes its lines. */
final class Driver {
  private static final PrintStream OUTPUT = new PrintStream(System.out, true, UTF_8);

  private final Map<String, Lock> locks = new ConcurrentHashMap<>();
  private final KvClient kv;

  private Driver(KvClient kv) {
    this.kv = kv;
  }

  public static void main(String[] arguments) {
    Function<String, Path> file =
        name -> Optional.ofNullable(System.getenv("KVCTL_" + name)).map(Path::of).orElse(null);
    Credentials credentials = Credentials.NONE;
    if (file.apply("CA") != null) {
      credentials =
          credentials
              .tls(file.apply("CA"), file.apply("CERT"), file.apply("KEY"))
              .tokenFile(file.apply("TOKEN_FILE"));
    }
    var driver = new Driver(KvClient.builder(arguments[0], credentials).build());
    for (var lines = new Scanner(System.in, UTF_8); lines.hasNextLine(); ) {
      List<String> words = List.of(Bytes.of(lines.nextLine()).json(String[].class));
      // Thousands of these are open at once.
      CompletableFuture<?> result =
          words.get(1).equals("add")
              ? driver.kv.async().add(Bytes.of(words.get(2)), 1, Ttl.NONE)
              : CompletableFuture.supplyAsync(
                  () -> driver.call(words.get(1), words.subList(2, words.size())), Loop.THREADS);
      result.whenComplete(
          (value, error) ->
              write(
                  words.get(0),
                  error == null ? "ok" : kindOf(error.getCause()),
                  error == null ? value : error));
    }
    System.exit(0);
  }

  private static String kindOf(Throwable error) {
    String kind =
        error instanceof KvException
            ? ((KvException) error).kind().name().toLowerCase(Locale.ROOT)
            : "crashed";
    return kind.matches("in_doubt|invalid|wrong_value|lock_lost|denied|crashed")
        ? kind
        : "unavailable";
  }

  private static void write(Object... words) {
    OUTPUT.println(Bytes.ofJson(Stream.of(words).map(Driver::textOf).toList()));
  }

  private static String textOf(Object result) {
    if (result instanceof Iterable) {
      return StreamSupport.stream(((Iterable<?>) result).spliterator(), false)
          .map(Driver::textOf)
          .collect(Collectors.joining(" "));
    }
    if (result instanceof Optional) {
      return textOf(((Optional<?>) result).orElse(null));
    }
    if (result instanceof Boolean) {
      return (Boolean) result ? "True" : "False";
    }
    return result instanceof Entry
        ? ((Entry) result).key().toString()
        : Objects.toString(result, "none");
  }

  private static Duration seconds(Object text) {
    return Duration.ofSeconds(Long.parseLong(text.toString()));
  }

  private static Object toValue(String word) {
    String text = word.substring(word.indexOf(':') + 1);
    return switch (word.split(":")[0]) {
      case "bytes" -> Bytes.of(HexFormat.of().parseHex(text));
      case "text" -> new String(HexFormat.of().parseHex(text), UTF_8);
      case "double" -> Double.longBitsToDouble(HexFormat.fromHexDigitsToLong(text));
      case "integer" -> new BigInteger(text);
      case "bool" -> text.equals("True");
      case "guid" -> UUID.fromString(text);
      default -> null;
    };
  }

  private Object call(String op, List<String> words) {
    String[] text = Arrays.copyOf(words.toArray(String[]::new), 3);
    Bytes[] bytes = words.stream().map(Bytes::of).toArray(Bytes[]::new);
    return switch (op) {
      case "get" -> kv.getText(text[0]);
      case "multi_get" ->
          kv.multiGet(List.of(bytes)).stream().map(row -> row.map(Entry::text)).toList();
      case "put" -> kv.put(text[0], text[1]);
      case "swap" -> kv.getAndPut(bytes[0], bytes[1]);
      case "put_if" -> kv.compareAndPut(bytes[0], Expected.value(bytes[1]), bytes[2], Ttl.NONE);
      case "delete_if" -> kv.compareAndDelete(bytes[0], Expected.value(bytes[1]));
      case "touch" -> kv.touch(bytes[0], Expected.value(bytes[1]), seconds(text[2]));
      case "append" -> kv.append(bytes[0], bytes[1]);
      case "sequence" -> kv.nextSequence(bytes[0], Long.parseLong(text[1]));
      case "count" -> kv.count(Range.prefix(text[0]));
      case "scan" -> textOf(kv.scan(Scan.prefix(text[0])));
      case "list" -> textOf(kv.scan(Scan.level(bytes[0], Bytes.of("/"))));
      case "page" -> {
        Page page = kv.scanPage(Scan.prefix(text[0]).limit(2), text[1].isEmpty() ? null : text[1]);
        yield List.of(page.token(), page.rows());
      }
      case "view" -> {
        try (View view = kv.view(Range.prefix(text[0]))) {
          kv.put(text[0] + "later", "");
          yield textOf(view.scan(Range.all()));
        }
      }
      case "steps" ->
          kv.transact(tx -> words.stream().flatMap(word -> step(tx, word.split(":"))).toList());
      case "increment" -> kv.transact(tx -> increment(tx, text[0], text[1]));
      case "book" -> kv.transact(tx -> book(tx, text[0], text[1]));
      case "lock" -> {
        locks.put(text[0], kv.lock(text[0], new LockOptions().ttl(seconds(text[1])).fair()));
        yield locks.get(text[0]).token();
      }
      case "is_held" -> locks.get(text[0]).isHeld();
      case "watch", "catch_up" -> watch(text[0], text[1]);
      case "pack" ->
          HexFormat.of()
              .formatHex(
                  Tuples.pack(
                          Tuples.unpack(Tuples.pack(words.stream().map(Driver::toValue).toArray()))
                              .toArray())
                      .toArray());
      case "enqueue" -> kv.enqueue(text[0], bytes[1]);
      default -> {
        run(op, words);
        yield null;
      }
    };
  }

  private void run(String op, List<String> words) {
    switch (op) {
      case "delete_range" -> kv.deleteRange(Range.prefix(words.get(0)));
      case "multi_put" ->
          kv.multiPut(words.stream().collect(Collectors.toMap(Bytes::of, Bytes::of)), Ttl.NONE);
      case "multi_delete" -> kv.multiDelete(words.stream().map(Bytes::of).toList());
      case "batch" -> kv.run(tx -> words.forEach(key -> tx.put(key, "")));
      case "fenced_put" ->
          kv.run(
              tx -> {
                tx.require(locks.get(words.get(0)));
                tx.put(words.get(1), "");
              });
      case "unlock" -> locks.get(words.get(0)).close();
      case "work" -> {
        kv.startWorker(
            words.get(0),
            new WorkerOptions().claimTtl(seconds(words.get(1))),
            job -> {
              write("event", job.id(), job.attempt());
              Thread.sleep(seconds(job.payload()).toMillis());
              job.complete(tx -> tx.add("done/" + job.id(), 1));
            });
        // The worker runs until the process ends, so the call has no response.
        new CompletableFuture<>().join();
      }
      default -> throw new IllegalArgumentException(op);
    }
  }

  private static Stream<String> step(Transaction tx, String[] step) {
    switch (step[0]) {
      case "put" -> tx.put(step[1], step[2]);
      case "add" -> tx.add(step[1], Long.parseLong(step[2]));
      case "append" -> tx.append(Bytes.of(step[1]), Bytes.of(step[2]));
      case "delete" -> tx.delete(step[1]);
      case "get" -> {
        return Stream.of(textOf(tx.getText(step[1])));
      }
      default -> {
        Scan scan = Scan.prefix(step[1]).limit(Integer.parseInt(step[2]));
        return tx.scan(step[0].equals("last") ? scan.reverse() : scan).stream()
            .map(row -> row.key() + ":" + row.value());
      }
    }
    return Stream.of();
  }

  private static long increment(Transaction tx, String key, String copy) {
    long sum = Long.parseLong(tx.getText(key).orElse("0")) + 1;
    tx.put(key, "" + sum);
    tx.put(copy, "" + sum);
    return sum;
  }

  private static boolean book(Transaction tx, String room, String guest) {
    boolean isFree = tx.scan(Range.prefix(room)).isEmpty();
    if (isFree) {
      tx.put(room + guest, "");
    }
    return isFree;
  }

  /** With a cursor, which may be empty, it only catches up. */
  private Object watch(String prefix, String cursor) {
    List<Bytes> keys = new ArrayList<>();
    try (Watch watch = kv.watch(Range.prefix(prefix)).after("".equals(cursor) ? null : cursor)) {
      for (Changes changes : watch) {
        for (Changes.Change change : changes) {
          if (change.type() == Changes.Type.PUT && cursor == null) {
            write("event", change.key(), change.value());
          } else if (change.type() == Changes.Type.PUT) {
            keys.add(change.key());
          }
        }
        if (changes.isCurrent() && !keys.isEmpty()) {
          return List.of(changes.cursor(), keys);
        }
      }
    }
    return null;
  }
}
