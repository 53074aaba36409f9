package com.example.kvstore;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Iterator;
import java.util.Locale;

/** One batch of a watch: changes to apply in order. */
public final class Changes implements Iterable<Changes.Change> {
  /** After {@code RANGE_DELETED} or {@code RESET}, drop the keys of the change's range. */
  public enum Type {
    PUT,
    DELETE,
    RANGE_DELETED,
    RESET
  }

  /** A change of a key, or of a range. */
  public static final class Change {
    private final JsonNode json;

    private Change(JsonNode json) {
      this.json = json;
    }

    public Type type() {
      return Type.valueOf(json.get("kind").asText().toUpperCase(Locale.ROOT));
    }

    public Bytes key() {
      return Json.bytesIn(json, "key");
    }

    public Bytes value() {
      return Json.bytesIn(json, "value");
    }

    public long revision() {
      return json.path("revision").asLong();
    }

    /** The keys that it concerns. */
    public Range range() {
      return Range.between(
          key(), json.has("end") ? Json.bytesIn(json, "end") : key().plus((byte) 0));
    }
  }

  private final JsonNode json;

  Changes(JsonNode json) {
    this.json = json;
  }

  @Override
  public Iterator<Change> iterator() {
    return Json.stream(json.get("changes")).map(Change::new).iterator();
  }

  /** A watch that is given it resumes after these changes, in any process and client. */
  public String cursor() {
    return json.get("cursor").asText();
  }

  public boolean isCurrent() {
    return json.get("is_current").asBoolean();
  }

  public boolean isFolded() {
    return json.get("is_folded").asBoolean();
  }
}
