import type { NodeId } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<MemberCore, 'options' | 'state' | 'engine' | 'status' | 'afterEngineCall'>

const noLeader = undefined

/**
 * Turns connection events into hints for the engine, so that an election need not wait for a timeout. A hint may be
 * wrong or missing: the engine replaces a leader only if a quorum has lost it.
 */
export class Failover {
  private readonly core: Core
  /** The peers that this process has connected to. */
  private readonly reached = new Set<NodeId>()

  constructor(core: Core) {
    this.core = core
  }

  /** The initial members of a new cluster connect before their engines start, so that hint is given only now. */
  engineStarted(): void {
    if (this.reached.size > 0) this.suspect(noLeader)
  }

  /**
   * This peer may complete a quorum in a cluster that is starting. Only the first connection counts, so that a flapping
   * link cannot keep restarting an election.
   */
  connected(peer: NodeId): void {
    if (this.reached.has(peer)) return

    this.reached.add(peer)
    this.suspect(noLeader)
  }

  disconnected(peer: NodeId): void {
    this.suspect(peer)
  }

  /**
   * Hints that an election is needed, but only if `leader` is whom the engine takes for its leader. With `noLeader`,
   * the hint is thus given only to an engine that knows none.
   */
  private suspect(leader: NodeId | undefined): void {
    const { options, state, status, engine } = this.core
    if (options.fastFailover !== true || state.phase !== 'running' || status.leader !== leader) return

    engine.suspectLeader?.()
    this.core.afterEngineCall()
  }
}
