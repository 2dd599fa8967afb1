import type { NumberedCommand } from './numbered-command.ts'
import { Queue } from '../base/queue.ts'

/** Limits on the commands in flight. They leave capacity within the member's own limits for all other operations. */
const inFlightMax = 5000
const bytesInFlightMax = 32 * 1024 * 1024

/**
 * Counts the commands that a member's `Proposer` has sent, until each is _retired_: it will never be sent again.
 *
 * Each command has a sequence number within a _session_. The cluster remembers the outcomes of a session's commands,
 * and so recognizes one that is sent again.
 */
export class CommandsInFlight {
  count = 0
  private bytes = 0
  /** In the order in which they were first sent. A retired command stays until all before it are retired too. */
  private readonly sent = new Queue<NumberedCommand>()

  get hasCapacity(): boolean {
    return this.count < inFlightMax && this.bytes < bytesInFlightMax
  }

  get oldest(): NumberedCommand | undefined {
    return this.sent.first
  }

  /**
   * Returns a sequence number below which the session has no command in flight, so that the cluster may forget those
   * outcomes. If the oldest command belongs to an earlier, expired session, this returns 1, and nothing is forgotten.
   */
  lowestSequenceIn(session: number): number {
    const { oldest } = this
    return oldest?.session === session ? oldest.sequence : 1
  }

  add(numbered: NumberedCommand): void {
    this.sent.push(numbered)
    this.count++
  }

  /** Records the size of a command's operation, which is known only once it has been sent. */
  countBytes(numbered: NumberedCommand, bytes: number): void {
    numbered.bytes = bytes
    this.bytes += bytes
  }

  retire(numbered: NumberedCommand): void {
    numbered.isRetired = true
    this.count--
    this.bytes -= numbered.bytes
    while (this.sent.first?.isRetired === true) this.sent.shift()
  }
}
