package com.example.kvstore;

import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;

/** The elements of lists that are read one after the other. */
abstract class Parts<T> implements Iterator<T> {
  private Iterator<T> part = Collections.emptyIterator();

  /** Null = there are no more. */
  abstract List<T> read();

  @Override
  public boolean hasNext() {
    while (part != null && !part.hasNext()) {
      List<T> next = read();
      part = next == null ? null : next.iterator();
    }
    return part != null;
  }

  @Override
  public T next() {
    if (!hasNext()) {
      throw new NoSuchElementException();
    }
    return part.next();
  }
}
