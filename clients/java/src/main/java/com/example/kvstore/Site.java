package com.example.kvstore;

import java.util.List;

/** The cluster in use, and its addresses. */
final class Site {
  final String id;
  volatile boolean isLeft;
  long term = -1;
  List<Store> stores;
  Store current;

  Site(String id) {
    this.id = id;
  }

  Store after(Store store) {
    return stores.get((stores.indexOf(store) + 1) % stores.size());
  }

  void movePast(Store failed) {
    current = current == failed ? after(failed) : current;
  }
}
