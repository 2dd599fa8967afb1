/**
 * Bytes are added to a turn's total only in steps of at least this size. Asking for the current turn makes the
 * transport schedule a callback, which would cost too much for every small message.
 */
const countingStep = 4096

/**
 * Limits the bytes that one incoming connection delivers in a _turn_, which is one iteration of the event loop. This
 * keeps a busy connection from starving the others.
 */
export class TurnBudget {
  private readonly bytesMax: number
  private readonly currentTurn: () => number
  /** The turn for which `bytesInTurn` counts. */
  private turn = 0
  private bytesInTurn = 0
  /** Delivered bytes that do not make up a `countingStep` yet. */
  private uncounted = 0

  /** `currentTurn` returns a number that changes with each turn. */
  constructor(bytesMax: number, currentTurn: () => number) {
    this.bytesMax = bytesMax
    this.currentTurn = currentTurn
  }

  /** Counts delivered bytes. Returns false if the connection must now pause until the next turn. */
  spend(bytes: number): boolean {
    this.uncounted += bytes
    if (this.uncounted < countingStep) return true

    const turn = this.currentTurn()
    if (turn !== this.turn) {
      this.turn = turn
      this.bytesInTurn = 0
    }
    this.bytesInTurn += this.uncounted
    this.uncounted = 0

    // The next check comes only after another `countingStep` bytes, so those must fit too.
    return this.bytesInTurn + countingStep < this.bytesMax
  }
}
