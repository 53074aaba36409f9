// Waits look at their signals from time to time, so that a thousand calls can share a signal without listeners.

export const LOOK_MS = 50;

export function now(): number {
  return performance.now();
}

/** An event that happens once. */
export class Latch {
  isSet = false;
  readonly #waiters = new Set<() => void>();

  set(): void {
    this.isSet = true;
    for (const wake of this.#waiters) wake();
  }

  /** Also ends after the time, or when `isOver` holds. */
  async wait(ms = Number.POSITIVE_INFINITY, isOver = (): unknown => false): Promise<void> {
    for (const end = now() + ms; !this.isSet && now() < end && !isOver(); ) {
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          clearTimeout(timer);
          this.#waiters.delete(wake);
          resolve();
        };
        const timer = setTimeout(wake, Math.min(Math.ceil(end - now()), LOOK_MS));
        this.#waiters.add(wake);
      });
    }
  }
}

export function pause(ms: number, isOver?: () => unknown): Promise<void> {
  return new Latch().wait(ms, isOver);
}

export function backOffMs(attempt: number): number {
  return Math.random() * 2 ** Math.min(attempt + 1, 9);
}

export interface Turn {
  entered: Latch;
  /** Ends the turn, or the wait for it. */
  leave(): void;
}

/** Lets a number of callers in. The oldest goes first, or the newest while the oldest is short of time. */
export class Gate {
  count = 0;
  movedAt = 0;
  readonly #waiting: { entered: Latch; lateAt: number }[] = [];

  constructor(public limit: number) {}

  enter(deadline: number, isUrgent = false): Turn {
    const waiter = { entered: new Latch(), lateAt: (now() + deadline) / 2 };
    if (isUrgent || this.count + 1 <= this.limit) this.#admit(waiter.entered);
    else this.#waiting.push(waiter);
    const leave = (): void => {
      if (waiter.entered.isSet) this.count--;
      else this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
      while (this.#waiting[0] && this.count + 1 <= this.limit) {
        const next = this.#waiting[0].lateAt < now() ? this.#waiting.pop() : this.#waiting.shift();
        if (next) this.#admit(next.entered);
      }
    };
    return { entered: waiter.entered, leave };
  }

  #admit(entered: Latch): void {
    this.count++;
    this.movedAt = now();
    entered.set();
  }
}
