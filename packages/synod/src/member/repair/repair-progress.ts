import type { Milliseconds } from '../../core/index.ts'
import type { Health } from '../health/health.ts'
import { manualOf } from '../base/manual.ts'
import type { MemberCore } from '../base/member-core.ts'
import { acceptsRecovery } from './named-restore.ts'
import type { Proposals } from '../requests/proposals.ts'
import type { Requests } from '../requests/requests.ts'

type Core = Pick<MemberCore, 'status' | 'ports' | 'options' | 'engine'>

interface Parts {
  readonly proposals: Pick<Proposals<never>, 'proposeNothing'>
  readonly requests: Pick<Requests, 'scheduleRepeat'>
  readonly health: Pick<Health, 'conditionOf' | 'spare'>
}

/** A repair that has waited for the same thing for this many election timeouts logs a warning. */
const timeoutsBeforeWarning = 2

/** A period in which the repair waits for the same thing. */
interface Wait {
  /** What the repair is waiting for, as text for an operator. Undefined if there is nothing to report. */
  readonly cause: string | undefined
  readonly since: Milliseconds
  isLogged: boolean
}

/**
 * A member that has lost journal records is "under repair" until it has received them again from its peers. The
 * consensus engine does the repair. This class keeps it moving, and tells the operator if it is stuck.
 */
export class RepairProgress {
  private readonly core: Core
  private readonly parts: Parts
  /** Undefined unless a repair is in progress. */
  private wait: Wait | undefined

  constructor(core: Core, parts: Parts) {
    this.core = core
    this.parts = parts
  }

  /** Called at the end of each turn of the event loop. */
  flush(): void {
    const { status, ports } = this.core
    if (!status.repairing) {
      if (this.wait !== undefined) ports.log.info('repair complete: the lost data was recovered from peers')
      this.wait = undefined
      return
    }

    // The repair ends once the new log is as long as the lost one. But the lost log may have ended with entries that
    // were never committed, so the cluster's log can be shorter. A Multi-Paxos leader of 0.5.0 also needs a command, or
    // it decides no new entry. To make the log grow even in an idle cluster, propose an empty batch,
    // and set the retry timer so that this method runs again.
    this.parts.proposals.proposeNothing()
    this.parts.requests.scheduleRepeat()

    this.logLongWait()
  }

  /** What the repair is waiting for, as text for an operator. */
  get waitsFor(): string | undefined {
    const { status } = this.core
    return status.repairing ? (this.describeStalemate() ?? status.repairWaitsFor) : undefined
  }

  /** Logs one warning for each long wait. */
  private logLongWait(): void {
    const { ports, options } = this.core
    const cause = this.waitsFor
    const now = ports.clock.now()
    if (this.wait === undefined || this.wait.cause !== cause) this.wait = { cause, since: now, isLogged: false }

    const isLong = now - this.wait.since >= timeoutsBeforeWarning * options.electionTimeout
    if (cause === undefined || !isLong || this.wait.isLogged) return

    this.wait.isLogged = true
    ports.log.warn(`the repair is waiting for ${cause}`)
  }

  /**
   * A repair needs a quorum of intact voters. If too many voters are under repair, only the operator can help, and this
   * returns the advice for them. With `acceptRevertedMajority`, the cluster resolves that situation by itself.
   */
  private describeStalemate(): string | undefined {
    const { status, engine } = this.core
    const { health } = this.parts
    if (status.leader !== undefined || acceptsRecovery(this.core)) return undefined

    const intactBeyondQuorum = health.spare(status.membership, (id) => health.conditionOf(id) !== 'repairing')
    if (intactBeyondQuorum >= 0) return undefined

    const cause = 'the operator, because too many voters have lost records to repair each other'
    const { disasterRecovery, restoredVolumes, restoreSetting } = manualOf(this.core.options)
    const engineCanRecover = engine.setRecovery !== undefined
    if (!engineCanRecover) return `${cause}: recover from one of them (${disasterRecovery})`
    return (
      `${cause}. If their volumes were restored, start every voter with ${restoreSetting}, where NAME was never ` +
      "used before, such as today's date. The cluster then continues from the best log that is left, and " +
      `loses any later writes, even acknowledged ones (${restoredVolumes})`
    )
  }
}
