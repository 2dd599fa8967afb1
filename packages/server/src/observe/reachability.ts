import type { NodeId } from 'synod/internal/core'
import { spareVoters } from 'synod/internal/member'
import type { PeerTraffic } from 'synod/internal/runtime'
import type { Needs } from '../etcd/parts.ts'

export type Connections = ReadonlyMap<NodeId, Pick<PeerTraffic, 'connected'>>

/** Which of the other members this member can reach. It always counts itself as reachable. */
export class Reachability {
  private readonly etcd: Needs<'config' | 'member' | 'peers'>
  private readonly connections: Connections

  constructor(etcd: Reachability['etcd'], connections: Connections) {
    this.etcd = etcd
    this.connections = connections
  }

  isConnected(id: NodeId): boolean {
    return id === this.etcd.member.identity.self || this.connections.get(id)?.connected === true
  }

  /**
   * Whether nothing has arrived from the member `id` for half an election timeout. That is meaningful only between a
   * leader and its followers, which exchange heartbeats.
   */
  isSilent(id: NodeId): boolean {
    const { member, peers, config } = this.etcd
    return id !== member.identity.self && (peers?.silence(id) ?? 0) >= config.electionTimeout / 2
  }

  /** Whether the connected voters form a quorum. */
  isQuorumConnected(): boolean {
    return this.isQuorum((id) => this.isConnected(id))
  }

  /** Whether the voters that are connected and not silent form a quorum. */
  isQuorumResponding(): boolean {
    return this.isQuorum((id) => this.isConnected(id) && !this.isSilent(id))
  }

  private isQuorum(isCounted: (id: NodeId) => boolean): boolean {
    const { replica, faultModel } = this.etcd.member
    const votersBeyondQuorum = spareVoters(replica.status.membership, faultModel.quorum, isCounted)
    return votersBeyondQuorum >= 0
  }
}
