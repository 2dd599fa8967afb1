import { crc32, encodeUtf8, type Milliseconds, type NodeId } from '../../core/index.ts'
import {
  digestOf,
  faultsOf,
  inheritanceOf,
  initialState,
  primaryOf,
  type Checkpoint,
  type Commit,
  type Message,
  type NewView,
  type PbftEnvironment,
  type PbftOptions,
  type Prepare,
  type PrePrepare,
  type Request,
  type SingleMessage,
  type ViewChange,
  type Vouch,
} from '../../protocols/pbft/index.ts'
import type { Status } from '../../protocols/pbft/messages.ts'
import { smallResponseBytes } from '../../protocols/pbft/request-bytes.ts'
import {
  checkpointStatement,
  newViewStatement,
  requestStatement,
  signedPhase,
  snapshotStatement,
  viewChangeStatement,
} from '../../protocols/pbft/statements.ts'

// The behavior of Byzantine replicas in simulated runs. Such a replica runs the production protocol, but passes each
// message that it would send through `distorted`, which replaces the message according to the replica's attack.
//
// In PBFT, the primary proposes a request for a sequence number (pre-prepare), and the replicas vote on it twice
// (prepare and commit). `signedPhase` creates any of these three messages, with the attacker's signature.
//
// A "sequence number" is a position in the log. A "request number" is something else: each member counts the requests
// that it makes, and puts that count into the request's `command.sequence`.
//
// `env.choose(n)` draws a random integer below n, so `env.choose(8) === 0` holds one time in eight.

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

/** A faulty replica's resources: its own environment and key, and the messages that it has received. */
export interface Attacker {
  readonly env: PbftEnvironment
  readonly replicas: readonly NodeId[]
  readonly options: PbftOptions
  /** The messages that the `replay` attack can send again. */
  readonly received: Message[]
  /** The request number of the attacker's own last request that was executed. */
  readonly lastExecuted: number
  /** Sends the message after a delay. */
  later(delay: Milliseconds, to: NodeId, message: Message): void
}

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
      const old = attacker.received[attacker.env.choose(Math.max(1, attacker.received.length))]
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
  const request = forgeRequest(attacker, /* requestNumber */ sequence)
  const digest = digestOf(attacker.env, request.command)
  return [request, signedPhase(attacker, 'prePrepare', { view, sequence, digest })]
}

/**
 * The offset that is added to the number of a forged request. The member that runs the attacker also makes real
 * requests, whose numbers never get this high.
 */
const forgedNumberOffset = 2 ** 50

/** Returns a validly signed request in the attacker's own name, which the member that runs it never made. */
function forgeRequest({ env, options }: Attacker, requestNumber: number, text = 'a lie'): Request {
  const bytes = encodeUtf8(JSON.stringify(text))
  const command = { origin: env.self, sequence: forgedNumberOffset + requestNumber, checksum: crc32(bytes), bytes }
  const signature = env.sign(requestStatement(options.instance, digestOf(env, command)))
  return { type: 'request', command, content: 'operations', signature }
}

/**
 * The `withhold` attack, which tries to make a backup blame the primary for a request that the primary never got.
 * Sometimes returns a forged request that only `to` gets, and otherwise none.
 *
 * Suppose that the attacker's request 4 was the last to be executed. The primary then gets a request 5, so that it
 * always has a request of this member to work on. A backup gets a request with any number from 5 to 14. If that is 5,
 * the backup and the primary have different requests with one number. A later number may replace the request that the
 * backup is waiting for.
 */
function requestsForOne(attacker: Attacker, to: NodeId, { view }: Status): readonly Request[] {
  const { env, lastExecuted } = attacker
  const isPrimary = to === primaryOf(attacker, view)
  const sendsOnceIn = isPrimary ? 2 : 8
  if (env.choose(sendsOnceIn) > 0) return []

  const lastForged = Math.max(0, lastExecuted - forgedNumberOffset)
  const requestNumber = lastForged + 1 + (isPrimary ? 0 : env.choose(10))

  // The content is the receiver's name, so it differs for each receiver. Some requests are padded, because a backup
  // with a busy link delays forwarding a large request to the primary.
  const isLarge = !isPrimary && env.choose(8) === 0
  const request = forgeRequest(attacker, requestNumber, isLarge ? to.padEnd(smallResponseBytes) : to)

  // A member may send a request while its previous one is in flight, and then names that one in `after`. The attacker
  // may never have sent the request that it names.
  const isPipelined = env.choose(4) === 0
  return [isPipelined ? { ...request, after: request.command.sequence - 1 } : request]
}

/** The stable checkpoint of a replica that has executed nothing. */
const initialCheckpoint = initialState([]).stable

/** The `stale` attack: removes the attacker's evidence of earlier work from the messages of a view change. */
function withoutCertificates(attacker: Attacker, message: SingleMessage): Message {
  if (message.type === 'viewChange') return forgetfulViewChange(attacker, message)
  return message.type === 'newView' ? forgetfulNewView(attacker, message) : message
}

/** A view-change message that claims no stable checkpoint and no prepared request. */
function forgetfulViewChange({ env, options }: Attacker, { view }: ViewChange): ViewChange {
  const claim = { view, stable: initialCheckpoint, prepared: [] }
  const signature = env.sign(viewChangeStatement(options.instance, claim))
  return { type: 'viewChange', ...claim, signer: env.self, signature }
}

/** A new-view message that passes every check, but omits the requests that only the attacker has prepared. */
function forgetfulNewView(attacker: Attacker, { view, viewChanges: original }: NewView): NewView {
  const { env, options } = attacker
  const viewChanges = original.map((viewChange) =>
    viewChange.signer === env.self ? forgetfulViewChange(attacker, viewChange) : viewChange,
  )

  // Receivers check that the proposals follow from the view-change messages, so derive them from the altered ones.
  const { stable, digests } = inheritanceOf(viewChanges)
  const prePrepares = digests.map((digest, i) =>
    signedPhase(attacker, 'prePrepare', { view, sequence: stable.sequence + 1 + i, digest }),
  )
  const signature = env.sign(newViewStatement(options.instance, { view, viewChanges }))
  return { type: 'newView', view, viewChanges, prePrepares, signature }
}

/**
 * Returns the message, preceded by a copy in the name of `signer` if it is a view-change message. The other kinds of
 * message do not name their signer.
 */
function withImpersonation(signer: NodeId, message: Message): readonly Message[] {
  return message.type === 'viewChange' ? [{ ...message, signer }, message] : [message]
}

/** The `huge` attack: replaces a message's view or sequence number by a huge one, and signs it again if necessary. */
function withHugeNumbers(attacker: Attacker, message: SingleMessage): Message {
  const hugeNumber = 2 ** 40 + attacker.env.choose(2 ** 20)
  switch (message.type) {
    case 'request':
      return forgeRequest(attacker, hugeNumber)
    case 'prePrepare':
    case 'prepare':
    case 'commit': {
      const vote =
        attacker.env.choose(2) === 0 ? { ...message, view: hugeNumber } : { ...message, sequence: hugeNumber }
      return signedPhase(attacker, message.type, vote)
    }
    case 'checkpoint':
      return signedCheckpoint(attacker, { ...message, sequence: hugeNumber * attacker.options.checkpointInterval })
    case 'viewChange':
      // `hugeNumber` would have no effect here. Each membership has a range of a billion views, and replicas ignore a
      // view beyond their range. So the view rises by only about a million.
      return forgetfulViewChange(attacker, { ...message, view: message.view + 2 ** 20 })
    case 'status':
      return { ...message, view: hugeNumber, decided: hugeNumber, stable: hugeNumber }
    case 'fetch':
      return { type: 'fetch', after: hugeNumber }
    case 'tellCommitted':
      return { ...message, sequence: hugeNumber }
    case 'offer':
      return { ...message, snapshot: { ...message.snapshot, id: { ...message.snapshot.id, index: hugeNumber } } }
    case 'vouch':
      return { ...message, index: hugeNumber }
    case 'newView':
    case 'stabilized':
    case 'fetchRequest':
    case 'entries':
    case 'askCommitted':
      return message
  }
}

function signedCheckpoint({ env, options }: Attacker, { sequence, digest }: Checkpoint): Checkpoint {
  const signature = env.sign(checkpointStatement(options.instance, { sequence, digest }))
  return { type: 'checkpoint', sequence, digest, signature }
}

/**
 * A `vouch` message lists replicas that attest to a snapshot, with their signatures. This replaces each signature by
 * one that is made with the attacker's own key.
 */
function signedVouch({ env, options }: Attacker, message: Vouch): Vouch {
  const signature = env.sign(snapshotStatement(options.instance, message))
  return { ...message, vouchers: message.vouchers.map(({ signer }) => ({ signer, signature })) }
}

/** The `wrong-state` attack: puts a false digest or a forged request into the messages that describe state. */
function withWrongState(attacker: Attacker, message: SingleMessage): Message {
  // The digest of a state that does not exist.
  const digest = attacker.env.digest(Uint8Array.of(attacker.env.choose(256)))
  switch (message.type) {
    case 'checkpoint':
      return signedCheckpoint(attacker, { ...message, digest })
    case 'stabilized':
      return { ...message, stable: { ...message.stable, digest } }
    case 'entries':
      return { ...message, entries: message.entries.map((entry) => ({ ...entry, request: forgeRequest(attacker, 1) })) }
    case 'offer':
      return { ...message, snapshot: { ...message.snapshot, id: { ...message.snapshot.id, digest } } }
    case 'vouch':
      return signedVouch(attacker, { ...message, digest })
    case 'request':
      // Another member's request is forwarded with forged content.
      if (message.command.origin === attacker.env.self) return message
      return { ...message, command: { ...forgeRequest(attacker, 1).command, origin: message.command.origin } }
    case 'prePrepare':
    case 'prepare':
    case 'commit':
    case 'viewChange':
    case 'newView':
    case 'status':
    case 'fetch':
    case 'fetchRequest':
    case 'askCommitted':
    case 'tellCommitted':
      return message
  }
}

/** The number of faulty replicas that the protocol tolerates. */
export function liarsMax(replicas: readonly NodeId[]): number {
  return faultsOf({ replicas })
}
