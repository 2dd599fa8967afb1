import { printable, Rejected, Unknown } from '../../core/index.ts'
import type { Failure, NodeId, Refusal } from '../../core/index.ts'
import type { LocalMember } from './local-member.ts'
import { nameOf } from './names.ts'

interface ConnectionFailure {
  readonly reason: string
  readonly refusal?: Refusal | undefined
  /** What the failure shows about the peer's process. Undefined if its machine may be off, or out of reach. */
  readonly process?: 'ended' | 'blocked' | undefined
}

/** This member's connection to a peer. */
export interface PeerConnection {
  /** Whether the peer has accepted the connection, and it is still open. */
  readonly connected?: boolean
  /** Why the last connection has failed. Undefined while it is open, and before the first attempt has ended. */
  readonly failure?: ConnectionFailure | undefined
}

interface PeerFailuresParts {
  readonly member: Pick<LocalMember, 'isJoining' | 'status'>
  readonly connections: (() => ReadonlyMap<NodeId, PeerConnection>) | undefined
  readonly isByzantine: boolean
}

/**
 * Adds the cause to a message about a missing quorum. To a call, a peer that is down looks the same as one that refuses
 * this member, but the operator must do something different.
 */
export class PeerFailures {
  private readonly parts: PeerFailuresParts

  constructor(parts: PeerFailuresParts) {
    this.parts = parts
  }

  /** Appends why each peer without a connection has none, and what to do if the reasons do not say that. */
  addTo(message: string): string {
    const sentences = [message]
    let hasMetOtherCluster = false

    for (const [peer, { failure }] of this.parts.connections?.() ?? []) {
      if (failure === undefined) continue

      const { reason, refusal } = failure
      const name = nameOf(peer, this.parts.member.status.membership)
      const sentence =
        refusal === undefined
          ? `No connection to member ${name}: ${reason}`
          : `Member ${name} refuses this member: ${refusal.message}`
      sentences.push(printable(sentence))
      if (refusal?.code === 'cluster-mismatch') hasMetOtherCluster = true
    }

    if (hasMetOtherCluster) sentences.push(this.adviceForOtherCluster())
    return sentences.join('. ')
  }

  /** What the last attempt to connect has shown about the peer's process, if anything. */
  processOf(peer: NodeId): ConnectionFailure['process'] {
    return this.parts.connections?.().get(peer)?.failure?.process
  }

  /** Like `addTo`, for a call's failure. The class and the code stay the same. */
  explain(failure: Failure): Failure {
    const message = this.addTo(failure.message)
    if (message === failure.message) return failure

    return failure instanceof Rejected
      ? new Rejected(message, failure.detail, failure.cause)
      : new Unknown(message, failure.detail, failure.cause)
  }

  private adviceForOtherCluster(): string {
    const { member, isByzantine } = this.parts
    // This member may have acknowledged commands, so nothing may suggest emptying its directory.
    if (!member.isJoining)
      return 'Check the addresses in `members`, and that each member has its own data directory of this cluster'

    const howToJoin = isByzantine ? '`join: true`, after `addMember`' : "set `join: 'auto'` on all members"
    return (
      'If another cluster already runs there, this member is not one of its members: to add it, start it with an empty ' +
      `data directory and ${howToJoin}. For a new cluster, all members need the same \`members\` at their first start`
    )
  }
}
