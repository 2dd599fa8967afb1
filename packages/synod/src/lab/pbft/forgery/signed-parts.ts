import type { NodeId, Signature } from '../../../core/index.ts'
import type {
  NewView,
  PreparedCertificate,
  Request,
  SingleMessage,
  View,
  ViewChange,
} from '../../../protocols/pbft/index.ts'
import type { Entry, Signed, Snapshot, StableCheckpoint } from '../../../protocols/pbft/messages.ts'
import { digestOfSnapshot } from '../../../protocols/pbft/vouchers.ts'
import { signingAs, voteFor, type Claim } from './claims.ts'

// Finds every signature in a PBFT message, however deeply it is nested, together with the signer and the claim that its
// place in the message implies. A new kind of proof needs only a case here to be forged like all others.

/** Supplies the signatures of a message. */
export interface Signer {
  /** The sender of the message. A vote does not name its signer, and counts for its sender. */
  readonly from: NodeId
  primaryOf(view: View): NodeId
  /** Returns the signature to put in place of `old`. */
  sign(signer: NodeId, claim: Claim, old: Signature): Signature
}

/** Returns the message with all signatures replaced. Inner ones come first, because outer ones may cover them. */
export function resigned(message: SingleMessage, by: Signer): SingleMessage {
  switch (message.type) {
    case 'request':
      return resignedRequest(message, by)
    case 'prePrepare':
    case 'prepare':
    case 'commit':
    case 'checkpoint':
      return { ...message, signature: by.sign(by.from, message, message.signature) }
    case 'viewChange':
      return resignedViewChange(message, by)
    case 'newView':
      return resignedNewView(message, by)
    case 'stabilized':
      return { ...message, stable: resignedStable(message.stable, by) }
    case 'entries':
      return { ...message, entries: message.entries.map((entry) => resignedEntry(entry, by)) }
    case 'vouch':
      return { ...message, vouchers: resignedList(message.vouchers, message, by) }
    case 'offer': {
      const { snapshot } = message
      const vouchers = resignedList(snapshot.vouchers, attestationOf(snapshot), by)
      return { ...message, snapshot: { ...snapshot, vouchers } }
    }
    case 'status':
    case 'fetch':
    case 'fetchRequest':
    case 'askCommitted':
    case 'tellCommitted':
      return message
  }
}

/** A snapshot's digest depends on neither the signer nor the cluster. */
const anySigner = signingAs('', '')

/** The claim that its signer has written this snapshot. */
export function attestationOf(snapshot: Snapshot): Claim & { readonly type: 'vouch' } {
  return { type: 'vouch', index: snapshot.id.index, digest: digestOfSnapshot(anySigner, snapshot) }
}

function resignedList(list: readonly Signed[], claim: Claim, by: Signer): Signed[] {
  return list.map(({ signer, signature }) => ({ signer, signature: by.sign(signer, claim, signature) }))
}

function resignedRequest(request: Request, by: Signer): Request {
  return { ...request, signature: by.sign(request.command.origin, request, request.signature) }
}

function resignedEntry({ certificate, request }: Entry, by: Signer): Entry {
  const commits = resignedList(certificate.commits, voteFor('commit', certificate), by)
  return { certificate: { ...certificate, commits }, request: request && resignedRequest(request, by) }
}

function resignedStable(stable: StableCheckpoint, by: Signer): StableCheckpoint {
  const { sequence, digest, votes } = stable
  return { sequence, digest, votes: resignedList(votes, { type: 'checkpoint', sequence, digest }, by) }
}

function resignedPrepared(certificate: PreparedCertificate, by: Signer): PreparedCertificate {
  const primary = by.primaryOf(certificate.view)
  const prePrepare = by.sign(primary, voteFor('prePrepare', certificate), certificate.prePrepare)
  const prepares = resignedList(certificate.prepares, voteFor('prepare', certificate), by)
  return { ...certificate, prePrepare, prepares }
}

function resignedViewChange(message: ViewChange, by: Signer): ViewChange {
  const stable = resignedStable(message.stable, by)
  const prepared = message.prepared.map((certificate) => resignedPrepared(certificate, by))
  return { ...message, stable, prepared, signature: by.sign(message.signer, message, message.signature) }
}

function resignedNewView(message: NewView, by: Signer): NewView {
  const primary = by.primaryOf(message.view)
  const viewChanges = message.viewChanges.map((viewChange) => resignedViewChange(viewChange, by))
  const prePrepares = message.prePrepares.map((prePrepare) => ({
    ...prePrepare,
    signature: by.sign(primary, prePrepare, prePrepare.signature),
  }))

  const unsigned = { ...message, viewChanges, prePrepares }
  return { ...unsigned, signature: by.sign(primary, unsigned, message.signature) }
}
