import type { NodeId } from '../../core/index.ts'
import {
  digestOf,
  faultsOf,
  type Commit,
  type Message,
  type Prepare,
  type PrePrepare,
  type SingleMessage,
} from '../../protocols/pbft/index.ts'
import { signedPhase } from '../../protocols/pbft/statements.ts'
import { withHugeNumbers, withImpersonation, withoutCertificates, withWrongState } from './forgery/altered-messages.ts'
import type { Attacker } from './forgery/attacker.ts'
import { forgeRequest, requestsForOne } from './forgery/forged-requests.ts'

// The behavior of Byzantine replicas in simulated runs. Such a replica runs the production protocol, but passes each
// message that it would send through `distorted`, which replaces the message according to the replica's attack.
//
// In PBFT, the primary proposes a request for a sequence number (pre-prepare), and the replicas vote on it twice
// (prepare and commit). `signedPhase` creates any of these three messages, with the attacker's signature.
//
// `env.choose(n)` draws a random integer below n.

/** The ways in which a faulty replica deviates from the protocol. */
export const attacks = [
  /** As the primary, assigns one sequence number to two requests. Votes for every proposal. */
  'equivocate',
  /** Sends nothing. */
  'silent',
  /** Sends each message to only half of the replicas. */
  'selective',
  /** Delays every message until just before the other replicas time out. */
  'slow',
  /** Replays earlier messages, both its own and those of other replicas. */
  'replay',
  /** Omits its prepared certificates and stable checkpoint from view-change messages. */
  'stale',
  /** Uses views and sequence numbers far ahead, also in the receiver's name. */
  'huge',
  /** Votes for checkpoints of invented states, and forwards modified requests. */
  'wrong-state',
  /** Runs two instances, each of which talks to a different half of the replicas. */
  'twins',
  /** Sends each replica different requests of its own, and so withholds most of them from the primary. */
  'withhold',
] as const

export type Attack = (typeof attacks)[number]

/** The messages that the faulty replica sends to `to` in place of `message`. */
export function distorted(attacker: Attacker, attack: Attack, to: NodeId, message: SingleMessage): readonly Message[] {
  switch (attack) {
    case 'equivocate':
      // One half of the replicas gets the real proposal, and the other half a different one.
      if (message.type === 'prePrepare' && halfOf(attacker, to) === 1) return otherProposal(attacker, message)
      return [message]
    case 'silent':
      return []
    case 'selective':
      // Which half gets the message is drawn anew each time.
      return halfOf(attacker, to) === attacker.env.choose(2) ? [message] : []
    case 'slow':
      attacker.later(0.8 * attacker.options.viewChangeTimeout, to, message)
      return []
    case 'replay': {
      // `choose` needs at least one alternative, even if nothing has been received yet.
      const position = attacker.env.choose(Math.max(1, attacker.received.length))
      const old = attacker.received[position]
      return old === undefined ? [message] : [message, old]
    }
    case 'stale':
      return [withoutCertificates(attacker, message)]
    case 'huge':
      return attacker.env.choose(2) === 0 ? [message] : withImpersonation(to, withHugeNumbers(attacker, message))
    case 'wrong-state':
      return [withWrongState(attacker, message)]
    case 'twins':
      // This attack alters no message. The damage comes from running a second instance with the same key.
      return [message]
    case 'withhold':
      // A replica sends its status periodically, so the forged requests are sent along with it.
      return message.type === 'status' ? [message, ...requestsForOne(attacker, to, message)] : [message]
  }
}

/** An equivocator's response to a vote: a prepare and a commit for the same request, whatever it sent to others. */
export function agreedTo(attacker: Attacker, vote: PrePrepare | Prepare | Commit): readonly Message[] {
  return [signedPhase(attacker, 'prepare', vote), signedPhase(attacker, 'commit', vote)]
}

/** Returns 0 or 1: the half of the replicas to which `to` belongs. */
function halfOf({ replicas }: Attacker, to: NodeId): number {
  return replicas.indexOf(to) % 2
}

/** A different request for the same sequence number. It is the attacker's own, so that the attacker can sign it. */
function otherProposal(attacker: Attacker, { view, sequence }: PrePrepare): readonly Message[] {
  const requestNumber = sequence
  const request = forgeRequest(attacker, requestNumber)
  const digest = digestOf(attacker.env, request.command)
  return [request, signedPhase(attacker, 'prePrepare', { view, sequence, digest })]
}

/** The number of faulty replicas that the protocol tolerates. */
export function liarsMax(replicas: readonly NodeId[]): number {
  return faultsOf({ replicas })
}
