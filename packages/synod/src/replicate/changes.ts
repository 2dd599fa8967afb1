import { Feed } from './feed.ts'

interface ChangesParts {
  readonly present: () => unknown
  readonly isDoubted: () => boolean
  /** Whether this is the first start of an initial member, which has no history. */
  readonly isNewCluster: () => boolean
  readonly hasRestoredData: () => boolean
}

/**
 * Streams a machine's states, but not the history through which a starting member passes. Readers get one state when
 * the member has replayed its own log, another when it has caught up with the cluster, and every state after that.
 * They get none while the state is in doubt.
 */
export class Changes {
  private readonly parts: ChangesParts
  private readonly feed = new Feed<unknown>()
  private phase: 'replaying' | 'catching-up' | 'current' = 'replaying'

  constructor(parts: ChangesParts) {
    this.parts = parts
  }

  /** Whether the member has passed through its history. */
  get isCurrent(): boolean {
    return this.phase === 'current' || this.parts.isNewCluster()
  }

  changed(): void {
    if (this.isCurrent && !this.parts.isDoubted()) this.feed.add(this.parts.present())
    else this.feed.skip()
  }

  /** Called periodically. */
  advance(): void {
    if (this.parts.isDoubted()) this.phase = 'replaying'
    if (this.phase !== 'replaying') return
    if (this.parts.isNewCluster()) this.enter('current')
    else if (this.parts.hasRestoredData()) this.enter('catching-up')
  }

  /** Called when the member has applied everything that was committed before it started. */
  caughtUp(): void {
    if (this.phase !== 'current') this.enter('current')
  }

  private enter(phase: 'catching-up' | 'current'): void {
    if (this.parts.isDoubted()) return
    this.phase = phase
    this.feed.refresh(this.parts.present)
  }

  end(why: string | undefined): void {
    this.feed.end(why)
  }

  from(signal: AbortSignal | undefined): AsyncGenerator<unknown, void, void> {
    return this.feed.from(() => {
      this.advance()
      return this.phase === 'replaying' ? [] : [this.parts.present()]
    }, signal)
  }
}
