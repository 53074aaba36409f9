package com.example.kvstore;

/**
 * A function of the application: a job's handler, or the work of a leader. It stops when its thread
 * is interrupted.
 */
@FunctionalInterface
public interface Work<T> {
  void run(T subject) throws Exception;
}
