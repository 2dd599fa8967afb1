import { Feed } from './feed.ts'
import type { MemberHost } from './member-calls.ts'
import { nameIn } from './names.ts'

/**
 * Streams a machine's states, but not the history through which a starting member passes. Readers get one state when
 * the member has replayed its own log, another when it has caught up with the cluster, and every state after that.
 * They get none while the state is in doubt.
 */
export class Changes<State> {
  private readonly host: MemberHost
  private readonly present: () => State
  private readonly isDoubted: () => boolean
  private readonly feed = new Feed<State>()
  private phase: 'replaying' | 'catching-up' | 'current' = 'replaying'

  constructor(host: MemberHost, present: () => State, isDoubted: () => boolean) {
    this.isDoubted = isDoubted
    this.host = host
    this.present = present
  }

  add(state: State): void {
    if ((this.phase === 'current' || this.isNewCluster) && !this.isDoubted()) this.feed.add(state)
    else this.feed.skip()
  }

  /** The first start of an initial member has no history. */
  private get isNewCluster(): boolean {
    const { self } = this.host
    return this.host.opening() === 1 && nameIn(self) === self
  }

  /** Called periodically. */
  advance(): void {
    if (this.isDoubted()) this.phase = 'replaying'
    if (this.phase !== 'replaying') return
    if (this.isNewCluster) this.enter('current')
    else if (this.host.member.replay.hasRestoredData) this.enter('catching-up')
  }

  /** Called when the member has applied everything that was committed before it started. */
  caughtUp(): void {
    if (this.phase !== 'current') this.enter('current')
  }

  private enter(phase: 'catching-up' | 'current'): void {
    if (this.isDoubted()) return
    this.phase = phase
    this.feed.refresh(this.present)
  }

  end(why: string | undefined): void {
    this.feed.end(why)
  }

  from(signal: AbortSignal | undefined): AsyncGenerator<State, void, void> {
    return this.feed.from(() => {
      this.advance()
      return this.phase === 'replaying' ? [] : [this.present()]
    }, signal)
  }
}
