import type { Milliseconds } from '../core/index.ts'
import type { Health } from './health/health.ts'
import type { MemberCore } from './member-core.ts'
import type { Proposals } from './proposals.ts'
import type { Requests } from './requests.ts'

type Core = Pick<MemberCore, 'status' | 'ports' | 'options' | 'engine'>

interface Parts {
  readonly proposals: Pick<Proposals<never>, 'proposeNothing'>
  readonly requests: Pick<Requests, 'scheduleRepeat'>
  readonly health: Pick<Health, 'conditionOf' | 'spare'>
}

/** A repair that waits for the same thing for this many election timeouts says so in the log. */
const quietTimeouts = 2

/**
 * Keeps the engine's repair moving, and tells the operator what it is waiting for. A member is under repair after it
 * has lost journal records, until it has received them again from its peers.
 */
export class RepairProgress {
  private readonly core: Core
  private readonly parts: Parts
  /** What the repair is waiting for, and since when. Undefined unless a repair is in progress. */
  private wait: { readonly cause: string | undefined; readonly since: Milliseconds; isLogged: boolean } | undefined

  constructor(core: Core, parts: Parts) {
    this.core = core
    this.parts = parts
  }

  /** Called once per tick. */
  flush(): void {
    const { status, ports } = this.core
    if (!status.repairing) {
      if (this.wait !== undefined) ports.log.info('repair complete: the lost data was recovered from peers')
      this.wait = undefined
      return
    }

    // The repair ends once the log is as long as the lost one. That may have been longer than what was ever committed,
    // so an idle cluster would never get that far without these empty proposals.
    this.parts.proposals.proposeNothing()
    this.parts.requests.scheduleRepeat()

    this.logLongWait()
  }

  /** What the repair is waiting for, as text for an operator. */
  get waitsFor(): string | undefined {
    const { status } = this.core
    return status.repairing ? (this.stalemate() ?? status.repairWaitsFor) : undefined
  }

  private logLongWait(): void {
    const { ports, options } = this.core
    const cause = this.waitsFor
    const now = ports.clock.now()
    if (this.wait === undefined || this.wait.cause !== cause) this.wait = { cause, since: now, isLogged: false }

    const isLong = now - this.wait.since >= quietTimeouts * options.electionTimeout
    if (cause === undefined || !isLong || this.wait.isLogged) return

    this.wait.isLogged = true
    ports.log.warn(`the repair is waiting for ${cause}`)
  }

  /** Returns a request for the operator's help if so many voters are under repair that none can be repaired. */
  private stalemate(): string | undefined {
    const { status, options, engine } = this.core
    const { health } = this.parts
    if (status.leader !== undefined || options.acceptRevertedMajority === true) return undefined

    // The result is negative if the voters that are not under repair are too few for a quorum.
    const spareVoters = health.spare(status.membership, (id) => health.conditionOf(id) !== 'repairing')
    if (spareVoters >= 0) return undefined

    const cause = 'the operator, because too many voters have lost records to repair each other'
    const disasterRecovery = 'docs/operate/disaster-recovery.md'
    if (engine.setRecovery === undefined) return `${cause}: recover from one of them (${disasterRecovery})`
    return (
      `${cause}. If their volumes were restored, start every voter with --accept-reverted-majority ` +
      '(acceptRevertedMajority in replicate()). The cluster then continues from the best log that is left, and ' +
      `loses any later writes, even acknowledged ones (${disasterRecovery})`
    )
  }
}
