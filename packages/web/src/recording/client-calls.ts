import type { ClientOperation, OutcomeCounts } from 'synod/internal/simulator'
import type { Event, Lens } from './lens.ts'
import { phrase } from './phrase.ts'
import type { Call } from './recording.ts'
import { StaleReads } from './stale-reads.ts'

/** The part of a protocol's lens that labels a client's operation, and reads the response to it. */
type CallLens = Pick<Lens<never>, 'describe' | 'access'>

/** Records the clients' requests in a simulated run, and their outcomes, for the playground's timeline. */
export class ClientCalls {
  /** In the order in which they were sent. */
  readonly all: Call[] = []
  private readonly lens: CallLens
  /** The requests that have no outcome yet. */
  private readonly waiting = new Map<ClientOperation, Call>()
  private readonly staleReads = new StaleReads()

  constructor(lens: CallLens) {
    this.lens = lens
  }

  /** Records that a client has sent a request. */
  begin(operation: ClientOperation, now: number): void {
    // Take the timeline's lowest row that no waiting call occupies.
    const busy = new Set([...this.waiting.values()].map(({ row }) => row))
    let row = 0
    while (busy.has(row)) row++

    const text = this.lens.describe(operation.operation)
    const call: Call = { at: now, node: operation.node, text, row, ended: undefined }
    this.all.push(call)
    this.waiting.set(operation, call)
  }

  /** Records the outcome of a request. Returns the sentence that tells the student about it, if it deserves one. */
  end(operation: ClientOperation, how: keyof OutcomeCounts, response: string, now: number): Event | undefined {
    const call = this.waiting.get(operation)
    if (call === undefined) return undefined

    this.waiting.delete(operation)

    // `access` is set for a successful read or write of one key. Its `told` is the result of a read.
    const access = how === 'ok' ? this.lens.access?.(operation.operation, response) : undefined
    const staleReadEvent = access && this.staleReads.check(call, access, now)
    call.ended =
      access?.told === undefined
        ? { at: now, how }
        : { at: now, how, told: access.told, isStale: staleReadEvent !== undefined }
    if (staleReadEvent !== undefined) return staleReadEvent

    // An immediate response only acknowledges the request, and says nothing about the protocol.
    if (how === 'ok' && call.at === now && access === undefined) return undefined

    const phrases = {
      ok: phrase`The client of “${call.text}” gets the response: ${access?.told ?? 'ok'}`,
      rejected: phrase`The client of “${call.text}” gets the response: rejected`,
      unknown: phrase`The client of “${call.text}” never learns the outcome`,
      unsent: phrase`The client of “${call.text}” cannot reach ${[call.node]}`,
    }
    return { phrase: phrases[how], tone: how === 'ok' ? 'calm' : 'broken' }
  }
}
