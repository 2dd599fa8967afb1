import { Unknown, type Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import type { RequestTracker } from '../requests.ts'
import type { DiskSpace } from './disk-space.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'engine' | 'effects'>

/** Receives undefined once the commit index is durable, or the reason why it may not be. */
export type CommitRecorded = (failure: Unknown | undefined) => void

interface Waiting {
  readonly done: CommitRecorded
  readonly deadline: Milliseconds
  /** Whether the journal has the record, which may not be synced yet. */
  isAppended: boolean
}

/**
 * Makes the commit index durable on request. It is otherwise recorded lazily, so a member that restarts without a quorum
 * may lack its last commits. That is acceptable for data, but not for a change such as a revoked permission.
 */
export class DurableCommits implements RequestTracker {
  private readonly core: Core
  private readonly space: Pick<DiskSpace, 'hasSpaceHere'>
  private readonly waiting = new Set<Waiting>()

  constructor(core: Core, space: Pick<DiskSpace, 'hasSpaceHere'>) {
    this.core = core
    this.space = space
  }

  get outstanding(): number {
    return this.waiting.size
  }

  /** Calls `done` once the current commit index is durable, or when the request timeout (`patience`) has passed. */
  request(done: CommitRecorded): void {
    const deadline = this.core.ports.clock.now() + this.core.options.proposals.patience
    this.waiting.add({ done, deadline, isAppended: false })
  }

  /** Called once per tick, before the journal is written. */
  flush(): void {
    // Without space the record could not be written, and the engine's later messages would wait for it.
    if (this.waiting.size === 0 || !this.space.hasSpaceHere) return

    for (const request of this.waiting) {
      if (request.isAppended) continue
      request.isAppended = true
      this.core.engine.persistDecided?.()
      this.core.effects.onceDurable(() => this.finish(request, undefined))
    }
  }

  /** Fails the requests whose deadline is `expired` or earlier. Returns true if any are still waiting. */
  repeat(now: Milliseconds, expired: Milliseconds = now): boolean {
    for (const request of this.waiting) {
      if (request.deadline > expired) continue
      const message = 'the operation was applied, but this member could not record that on its disk in time'
      this.finish(request, new Unknown(message, { code: 'timeout' }))
    }

    return this.waiting.size > 0
  }

  stop(): void {
    const message = 'the operation was applied, but this member stopped before it had recorded that on its disk'
    for (const request of this.waiting) this.finish(request, new Unknown(message, { code: 'stopping' }))
  }

  /** A request that has timed out is not answered again when its sync completes. */
  private finish(request: Waiting, failure: Unknown | undefined): void {
    if (this.waiting.delete(request)) request.done(failure)
  }
}
