import { crc32, encodeUtf8, type Digest, type NodeId } from '../../../core/index.ts'
import {
  digestOf,
  initialState,
  nullRequest,
  primaryOf,
  type Message,
  type NewView,
  type PreparedCertificate,
  type PrePrepare,
  type Request,
  type View,
  type ViewChange,
} from '../../../protocols/pbft/index.ts'
import {
  newViewStatement,
  requestStatement,
  signedPhase,
  viewChangeStatement,
} from '../../../protocols/pbft/statements.ts'
import { group, quorum, replicas, type Claim, type Value } from './explored-replica.ts'
import { digestOfBytes, options, signerOf } from './signatures.ts'

// Builds real, signed PBFT messages from the model's summaries. All concern sequence number 1. A `Value` is one of the
// requests x and y, or 'null' for PBFT's null request. A `Claim` is a value in a particular view.

function signedRequest(origin: NodeId, text: string): Request {
  const bytes = encodeUtf8(text)
  const command = { origin, sequence: 1, checksum: crc32(bytes), bytes }
  const { env } = signerOf(origin)
  const signature = env.sign(requestStatement(options.instance, digestOf(env, command)))
  return { type: 'request', command, content: 'operations', signature }
}

const requestX = signedRequest('b', 'x')
const requestY = signedRequest('c', 'y')

/** The request behind each value. The null request has none. */
export const requests: Readonly<Record<Value, Request | undefined>> = { x: requestX, y: requestY, null: undefined }

/** The digest by which PBFT's messages refer to each value. */
export const digests: Readonly<Record<Value, Digest>> = {
  x: digestOf({ digest: digestOfBytes }, requestX.command),
  y: digestOf({ digest: digestOfBytes }, requestY.command),
  null: nullRequest,
}

export function valueOf(digest: Digest): Value {
  if (digest === digests.x) return 'x'
  if (digest === digests.y) return 'y'
  return 'null'
}

export function proposalOf({ view, value }: Claim): { view: View; sequence: number; digest: Digest } {
  return { view, sequence: 1, digest: digests[value] }
}

export function claimOf({ view, digest }: { readonly view: View; readonly digest: Digest }): Claim {
  return { view, value: valueOf(digest) }
}

/** The primary's proposal of a value. */
export function prePrepareOf(claim: Claim): PrePrepare {
  return signedPhase(signerOf(primaryOf(group, claim.view)), 'prePrepare', proposalOf(claim))
}

export function voteOf(type: 'prepare' | 'commit', by: NodeId, claim: Claim): Message {
  return signedPhase(signerOf(by), type, proposalOf(claim))
}

/**
 * Builds a valid proof that a value was prepared: the primary's pre-prepare, and prepares from enough backups to
 * complete a quorum. Receivers do not care which backups have signed, so it takes the first ones.
 */
export function certificateOf(claim: Claim): PreparedCertificate {
  const primary = primaryOf(group, claim.view)
  const backups = replicas.filter((id) => id !== primary).slice(0, quorum - 1)
  const proposal = proposalOf(claim)
  return {
    ...proposal,
    prePrepare: signedPhase(signerOf(primary), 'prePrepare', proposal).signature,
    prepares: backups.map((signer) => ({
      signer,
      signature: signedPhase(signerOf(signer), 'prepare', proposal).signature,
    })),
  }
}

/** A cache, because a search asks for the same few messages again and again. */
const viewChangeCache = new Map<string, ViewChange>()

/** Builds the view-change message in which a replica asks for `view`, and reports what it has prepared. */
export function viewChangeOf(by: NodeId, view: View, prepared: Claim | null): ViewChange {
  const key = `${by} ${view} ${prepared?.view} ${prepared?.value}`
  const known = viewChangeCache.get(key)
  if (known !== undefined) return known

  const { stable } = initialState(replicas)
  const unsigned = { view, stable, prepared: prepared === null ? [] : [certificateOf(prepared)] }
  const signature = signerOf(by).env.sign(viewChangeStatement(options.instance, unsigned))
  const viewChange: ViewChange = { type: 'viewChange', ...unsigned, signer: by, signature }
  viewChangeCache.set(key, viewChange)
  return viewChange
}

/**
 * Builds a new-view message that inherits `value`, or nothing if that is null. The message must include a quorum of
 * view-change messages that lead to the value. Any such quorum has the same effect on a receiver, so this function
 * makes one up, in which all have prepared the value in the previous view.
 */
export function newViewOf(view: View, value: Value | null): NewView {
  const prepared = value === null ? null : { view: view - 1, value }
  const quorumOfViewChanges = replicas.slice(0, quorum).map((by) => viewChangeOf(by, view, prepared))

  const primary = signerOf(primaryOf(group, view))
  const prePrepares = value === null ? [] : [signedPhase(primary, 'prePrepare', proposalOf({ view, value }))]
  const signature = primary.env.sign(newViewStatement(options.instance, { view, viewChanges: quorumOfViewChanges }))
  return { type: 'newView', view, viewChanges: quorumOfViewChanges, prePrepares, signature }
}
