import type { NodeId } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'options' | 'state' | 'engine' | 'status' | 'afterEngineCall'>

/**
 * Speeds up elections. Normally the consensus engine starts one only after a timeout. But connection events often show
 * sooner that an election is needed, or that it has become possible, so this class passes them on as hints.
 *
 * A wrong or missing hint does no harm, because the engine replaces a leader only if a quorum has lost it.
 */
export class Failover {
  private readonly core: Core
  /** The peers to which this process has connected at least once. */
  private readonly everConnected = new Set<NodeId>()

  constructor(core: Core) {
    this.core = core
  }

  /** The members of a new cluster connect before their engines start. The hint for those connections is given now. */
  engineStarted(): void {
    if (this.everConnected.size > 0) this.hintIfLeaderless()
  }

  /**
   * In a cluster that is starting, the new peer may complete a quorum, so an election is worth trying. Only the first
   * connection to each peer counts, or a link that keeps breaking would keep restarting the election.
   */
  connected(peer: NodeId): void {
    if (this.everConnected.has(peer)) return

    this.everConnected.add(peer)
    this.hintIfLeaderless()
  }

  /** A leader whose connection closes has probably stopped. */
  disconnected(peer: NodeId): void {
    if (this.isEnabled && this.core.status.leader === peer) this.hintAtElection()
  }

  private hintIfLeaderless(): void {
    if (this.isEnabled && this.core.status.leader === undefined) this.hintAtElection()
  }

  private get isEnabled(): boolean {
    return this.core.options.fastFailover === true && this.core.state.phase === 'running'
  }

  private hintAtElection(): void {
    this.core.engine.suspectLeader?.()
    // Send whatever messages the engine has produced.
    this.core.afterEngineCall()
  }
}
