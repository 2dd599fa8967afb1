import type { Milliseconds } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'
import type { Proposals } from './proposals.ts'
import type { Requests } from './requests.ts'

type Core = Pick<MemberCore, 'status' | 'ports' | 'options'>

interface Parts {
  readonly proposals: Pick<Proposals<never>, 'proposeNothing'>
  readonly requests: Pick<Requests, 'scheduleRepeat'>
}

/** A repair that waits for the same thing for this many election timeouts says so in the log. */
const quietTimeouts = 2

/** Keeps the engine's repair moving, and tells the operator what it is waiting for. */
export class RepairProgress {
  private readonly core: Core
  private readonly parts: Parts
  /** Undefined unless a repair is in progress. */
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

    // The lost log may have been longer than what was ever committed, and an idle cluster would never get that far.
    this.parts.proposals.proposeNothing()
    this.parts.requests.scheduleRepeat()

    this.logLongWait()
  }

  private logLongWait(): void {
    const { status, ports, options } = this.core
    const cause = status.repairWaitsFor
    const now = ports.clock.now()
    if (this.wait === undefined || this.wait.cause !== cause) this.wait = { cause, since: now, isLogged: false }

    const isLong = now - this.wait.since >= quietTimeouts * options.electionTimeout
    if (cause === undefined || !isLong || this.wait.isLogged) return

    this.wait.isLogged = true
    ports.log.warn(`the repair is waiting for ${cause}`)
  }
}
