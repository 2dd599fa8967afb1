import { sequenceWindow } from '../messages.ts'

/**
 * Gives each of a client's commands a sequence number, so that the members can recognize a repeated one. The members
 * remember the outcome of each command from `lowest` on, but at most `sequenceWindow` outcomes per client.
 */
export class Sequences {
  /** The number of the oldest unfinished command. */
  lowest = 1
  private next = 1
  /** The finished commands after `lowest`. */
  private readonly finished = new Set<number>()

  /** Whether a new command must wait, because the members could not remember one more outcome. */
  get isFull(): boolean {
    return this.next - this.lowest >= sequenceWindow
  }

  /** Returns the number for a new command. */
  begin(): number {
    return this.next++
  }

  /** Called when a command will never be sent again. */
  finish(sequence: number): void {
    if (sequence !== this.lowest) {
      this.finished.add(sequence)
      return
    }

    this.lowest++
    while (this.finished.delete(this.lowest)) this.lowest++
  }
}
