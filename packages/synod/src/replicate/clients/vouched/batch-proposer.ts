import { isError, type Failure } from '../../../core/index.ts'
import { batchesPerEntryMax } from '../../byzantine-filter.ts'
import { retryMs, type Alarm } from '../../alarm.ts'
import { Queue } from '../../calls/queue.ts'
import type { Replica } from '../../replica.ts'

/** A batch that a client has asked this member to propose. */
export interface Proposable {
  readonly about: 'commands' | 'queries'
  readonly text: string
  /** False once it has its outcomes, or its client has stopped waiting. */
  isWanted(): boolean
  /** Called when its operation was applied or has failed. */
  done(failure: Failure | undefined): void
}

/** Leaves capacity within the member's own limits for all other operations. */
const lengthInFlightMax = 16 * 2 ** 20

/**
 * Proposes the signed batches of PBFT clients for this member's `Witness`, once the replica serves. It needs no session,
 * because a batch has its client's sequence numbers.
 */
export class BatchProposer {
  private readonly replica: Replica
  private readonly alarm: Alarm
  private readonly waiting = new Queue<Proposable>()
  private inFlight = 0
  private lengthInFlight = 0

  constructor(replica: Replica) {
    this.replica = replica
    this.alarm = replica.local.alarm(() => this.advance())
  }

  add(batch: Proposable): void {
    this.waiting.push(batch)
    this.alarm.soon()
  }

  /** Proposes the waiting batches in order, as far as the limits allow, and drops those that are no longer wanted. */
  private advance(): void {
    const { state, clock } = this.replica

    for (let batch = this.waiting.first; batch !== undefined; batch = this.waiting.first) {
      if (batch.isWanted()) {
        if (this.inFlight >= batchesPerEntryMax || this.lengthInFlight >= lengthInFlightMax) return
        // Commands carry the time, so the clock must have been checked.
        const isReady = state.allows.calls && (batch.about !== 'commands' || clock.read())
        if (!isReady) return this.alarm.after(retryMs)
        void this.propose(batch)
      }
      this.waiting.shift()
    }
  }

  private async propose(batch: Proposable): Promise<void> {
    const { local, clock } = this.replica
    const { about, text } = batch

    this.inFlight++
    this.lengthInFlight += text.length
    const applied = await local.submit(
      about === 'commands' ? { type: 'signedCommands', text, time: clock.reading } : { type: 'orderedQueries', text },
    )
    this.inFlight--
    this.lengthInFlight -= text.length

    batch.done(isError(applied) ? applied : undefined)
    this.alarm.soon()
  }
}
