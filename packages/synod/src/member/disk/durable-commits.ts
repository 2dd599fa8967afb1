import { Unknown, type Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { RequestTracker } from '../requests/requests.ts'
import type { DiskSpace } from './disk-space.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'engine' | 'effects'>

/** Receives undefined once the commit index is durable, or the reason why it may not be. */
export type CommitRecorded = (failure: Unknown | undefined) => void

/** A caller that waits for the commit index to reach the disk. */
interface Request {
  readonly done: CommitRecorded
  readonly deadline: Milliseconds
  /** Whether the commit index has been appended to the journal for this request. It may not be synced yet. */
  isAppended: boolean
}

/**
 * Writes the commit index to disk on request.
 *
 * Normally a member records its commit index only lazily. If it restarts and cannot reach a quorum, it may therefore
 * not know that its last entries were committed, and serve a slightly older state. That is acceptable for ordinary
 * data, but not for a change such as a revoked permission. The response to such a change waits here.
 */
export class DurableCommits implements RequestTracker {
  private readonly core: Core
  private readonly space: Pick<DiskSpace, 'hasSpaceHere'>
  private readonly waiting = new Set<Request>()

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

  /** Appends the commit index for the new requests. Called just before the journal writes and syncs its records. */
  flush(): void {
    // On a full disk, the record would get stuck, and all of the engine's later messages would wait for its sync.
    if (this.waiting.size === 0 || !this.space.hasSpaceHere) return

    for (const request of this.waiting) {
      if (request.isAppended) continue
      request.isAppended = true
      this.core.engine.persistDecided?.()
      this.core.effects.onceDurable(() => this.finish(request, undefined))
    }
  }

  /**
   * Called periodically. Fails the requests whose deadline is at or before `expired`, and returns true if any are left.
   */
  repeat(now: Milliseconds, expired: Milliseconds = now): boolean {
    for (const request of this.waiting) {
      if (request.deadline > expired) continue
      const message = 'the operation was applied, but this member could not record that on its disk in time'
      this.finish(request, new Unknown(message, { code: 'timeout' }))
    }

    return this.waiting.size > 0
  }

  /** Fails all requests, because the member has stopped. */
  stop(): void {
    const message = 'the operation was applied, but this member stopped before it had recorded that on its disk'
    for (const request of this.waiting) this.finish(request, new Unknown(message, { code: 'stopping' }))
  }

  /** Responds only once. A request that has timed out is not answered again when its sync completes. */
  private finish(request: Request, failure: Unknown | undefined): void {
    if (this.waiting.delete(request)) request.done(failure)
  }
}
