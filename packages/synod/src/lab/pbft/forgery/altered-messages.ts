import type { NodeId } from '../../../core/index.ts'
import {
  inheritanceOf,
  initialState,
  type Message,
  type NewView,
  type SingleMessage,
  type ViewChange,
} from '../../../protocols/pbft/index.ts'
import { newViewStatement, signedPhase, viewChangeStatement } from '../../../protocols/pbft/statements.ts'
import { signedCheckpoint, signedVouch, type Attacker } from './attacker.ts'
import { forgeRequest } from './forged-requests.ts'

// How a Byzantine replica alters single messages in simulated runs, for the attacks `stale`, `huge` and `wrong-state`.
// It signs with its own key, for example through `signedPhase`, which creates a pre-prepare, a prepare or a commit.
// `env.choose(n)` draws a random integer below n.
//
// Besides the messages of the PBFT paper, there are these:
//
//     status                          the sender's progress
//     stabilized                      proof that a checkpoint is stable
//     fetch, fetchRequest, entries    ask for missed requests, and supply them
//     askCommitted, tellCommitted     ask and tell how far a replica has voted to commit, for a read
//     offer, vouch                    offer a snapshot, and confirm by signature that it is correct

/** The stable checkpoint of a replica that has executed nothing. */
const initialCheckpoint = initialState([]).stable

/** The `stale` attack: removes the attacker's evidence of earlier work from the messages of a view change. */
export function withoutCertificates(attacker: Attacker, message: SingleMessage): Message {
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
export function withImpersonation(signer: NodeId, message: Message): readonly Message[] {
  return message.type === 'viewChange' ? [{ ...message, signer }, message] : [message]
}

/** The `huge` attack: replaces a message's view or sequence number by a huge one, and signs it again if necessary. */
export function withHugeNumbers(attacker: Attacker, message: SingleMessage): Message {
  const hugeNumber = 2 ** 40 + attacker.env.choose(2 ** 20)
  switch (message.type) {
    case 'request':
      // `forgeRequest` makes up a request in the attacker's own name. The number is that of the request.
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

/** The `wrong-state` attack: puts a false digest or a forged request into the messages that describe state. */
export function withWrongState(attacker: Attacker, message: SingleMessage): Message {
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
