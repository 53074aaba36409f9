package com.example.kvstore;

import com.fasterxml.jackson.databind.node.ObjectNode;

/** The state of a key on which a write depends. */
public final class Expected {
  final ObjectNode json;

  private Expected(ObjectNode json) {
    this.json = json;
  }

  public static Expected absent() {
    return new Expected(Json.object().put("absent", true));
  }

  public static Expected revision(long revision) {
    return new Expected(Json.object().put("revision", revision));
  }

  public static Expected value(Bytes value) {
    return new Expected(Json.with(Json.object(), "value", value));
  }
}
