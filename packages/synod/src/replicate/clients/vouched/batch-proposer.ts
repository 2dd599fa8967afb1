import { Queue, isError, type Failure } from '../../../core/index.ts'
import { batchesPerEntryMax } from '../../byzantine/filter.ts'
import { retryMs, type Alarm } from '../../base/alarm.ts'
import { commandLagMaxMs } from '../../base/time-refresher.ts'
import type { Replica } from '../../replica.ts'
import { HeldBatches } from './held-batches.ts'

/** A batch that a client has asked this member to propose. */
export interface Proposable {
  readonly about: 'commands' | 'queries'
  /** The encoded batch, exactly as the client has sent it. */
  readonly text: string
  /** When the member received the batch, on its monotonic clock. */
  readonly receivedAt: number
  /** False once the batch's calls have their outcomes, or the client has stopped waiting for them. */
  isWanted(): boolean
  /** Called when the batch has been applied, or with the reason why its proposal has failed. */
  done(failure: Failure | undefined): void
}

interface Queued {
  readonly batch: Proposable
  /** A batch is held only once before it is proposed. Otherwise a faulty member could suppress it with new entries. */
  readonly wasHeld: boolean
}

/**
 * The total length of the batches in flight. It leaves capacity within the member's own limits for other operations.
 */
const lengthInFlightMax = 16 * 2 ** 20

/**
 * A PBFT client that trusts no single member sends its calls in batches, and asks a member to put each batch into the
 * log. This class does that, in order, while the member is able to serve calls.
 *
 * A batch may safely enter the log twice. The client has numbered its batches, so each is still applied only once.
 * But copies of a large batch are costly, so it is _held_ while an earlier copy is on its way (`HeldBatches`).
 */
export class BatchProposer {
  private readonly replica: Replica
  private readonly alarm: Alarm
  private readonly waiting = new Queue<Queued>()
  private readonly held: HeldBatches
  private inFlight = 0
  private lengthInFlight = 0

  constructor(replica: Replica) {
    this.replica = replica
    this.alarm = replica.local.alarm(() => this.proposeWaiting())
    replica.signals.clockChecked.on(this.alarm.soon)
    this.held = new HeldBatches(replica.local)
  }

  add(batch: Proposable): void {
    this.enqueue({ batch, wasHeld: false })
  }

  private enqueue(queued: Queued): void {
    this.waiting.push(queued)
    this.alarm.soon()
  }

  /** Returns true if the batch is held. It then leaves the queue, so as not to delay others, and returns afterwards. */
  private tryHold(batch: Proposable): boolean {
    return this.held.tryHold(batch.text, () => this.enqueue({ batch, wasHeld: true }))
  }

  /** Proposes the waiting batches in order, as far as the limits allow, and drops those that are no longer wanted. */
  private proposeWaiting(): void {
    const { state } = this.replica

    for (let next = this.waiting.first; next !== undefined; next = this.waiting.first) {
      const { batch, wasHeld } = next
      if (batch.isWanted()) {
        // All batches in flight may end up in one log entry, and the other members refuse an entry with too many. Each
        // finished proposal calls this method again.
        if (this.inFlight >= batchesPerEntryMax || this.lengthInFlight >= lengthInFlightMax) return

        const isReady = state.allows.calls && (batch.about !== 'commands' || this.readTimeFor(batch))
        if (!isReady) return this.alarm.after(retryMs)
        if (wasHeld || !this.tryHold(batch)) void this.propose(batch)
      }
      // The batch has been proposed, is held, or is no longer wanted.
      this.waiting.shift()
    }
  }

  /** Updates `clock.reading`. Returns false if the batch must wait for the voters' clocks. */
  private readTimeFor({ receivedAt }: Proposable): boolean {
    const { clock, timeRefresher } = this.replica
    return clock.read() && timeRefresher.isRecent(receivedAt, commandLagMaxMs)
  }

  private async propose(batch: Proposable): Promise<void> {
    const { local, clock } = this.replica
    const { about, text } = batch

    this.inFlight++
    this.lengthInFlight += text.length
    const submitted = await local.submit(
      about === 'commands' ? { type: 'signedCommands', text, time: clock.reading } : { type: 'orderedQueries', text },
    )
    this.inFlight--
    this.lengthInFlight -= text.length

    batch.done(isError(submitted) ? submitted : undefined)
    this.alarm.soon()
  }
}
