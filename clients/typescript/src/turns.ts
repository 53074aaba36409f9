// The transactions of a client that update one key commit one after the other, since all but one would fail. Waiting
// here takes none of the client's requests, unlike waiting at the store.
import { Gate, now, type Turn } from "./waiting.js";

// A function that has a key's turn may be slow, or may wait for one of those behind it.
const STALL_MS = 1500;

/** One transaction's turn at a key, through all its runs. */
export class KeyTurn {
  leave?: Turn["leave"];

  constructor(
    private readonly gates: Map<string, Gate>,
    private readonly deadline: number,
    private readonly signal?: AbortSignal,
  ) {}

  /** Returns whether it has waited, so that the transaction's reads are out of date. */
  async take(updated: string[]): Promise<boolean> {
    const name = updated.find((one) => this.gates.has(one)) ?? updated.sort()[0];
    if (this.leave || name === undefined) return false;
    const gate = this.gates.get(name) ?? new Gate(1);
    this.gates.set(name, gate);
    const turn = gate.enter(this.deadline);
    this.leave = () => {
      turn.leave();
      if (gate.count === 0) this.gates.delete(name);
    };
    if (turn.entered.isSet) return false;
    await turn.entered.wait(this.deadline - now(), () => this.signal?.aborted || now() > gate.movedAt + STALL_MS);
    return true;
  }
}
