import {
  Slab,
  Writer,
  type Command,
  type Digest,
  type Digests,
  type NodeId,
  type Signature,
  type Signs,
} from '../../core/index.ts'
import { wordsOf } from './hexadecimal.ts'
import type {
  Checkpoint,
  Content,
  NewView,
  PreparedCertificate,
  Proposal,
  Sequence,
  StableCheckpoint,
  View,
  ViewChange,
  Vouch,
} from './messages.ts'

// The byte strings that replicas sign. Each starts with the protocol and cluster names, so that a signature cannot be
// replayed elsewhere, and with the kind of statement, so that a vote is not valid as a checkpoint. The signer is not
// included, because the key identifies it.

/** The digest of the null request, which has no effect and fills gaps in a new view. It has no known preimage. */
export const nullRequest: Digest = '0'.repeat(64)

/** The byte that identifies each kind of statement. The numbers are signed, so they must never change. */
const kinds = { request: 1, vote: 2, keys: 3, checkpoint: 5, viewChange: 6, newView: 7, snapshot: 8 } as const

/**
 * Reused between calls, because allocating a buffer takes longer than writing a statement. The bytes that have been
 * written are the first `length` of the writer's `control` buffer.
 */
const scratch = new Writer()
/** Finished statements are copied here, out of `scratch`. */
const statements = new Slab()

function emptyWriter(): Writer {
  scratch.reset()
  return scratch
}

/** Builds a statement from the common prefix and the fields that `write` appends. */
function statement(instance: string, kind: keyof typeof kinds, write: (out: Writer) => void): Uint8Array {
  const out = emptyWriter()
  out.text('synod pbft 1')
  out.text(instance)
  out.u8(kinds[kind])
  write(out)
  return statements.copy(out.control, out.length)
}

/** Digests a request. The command's bytes are hashed separately, so that large commands are not copied. */
export function digestOf(env: Digests, { origin, sequence, bytes }: Command, content: Content = 'operations'): Digest {
  const out = emptyWriter()
  // The usual kind of content is implied. Only the other kind, metadata, is named in the digest.
  if (content !== 'operations') out.text(content)
  out.text(origin)
  out.u53(sequence)
  out.text(env.digest(bytes))
  return env.digest(out.control.subarray(0, out.length))
}

export function requestStatement(instance: string, digest: Digest): Uint8Array {
  return statement(instance, 'request', (out) => out.text(digest))
}

export type Phase = 'prePrepare' | 'prepare' | 'commit'

// Not in the paper: a replica votes twice for a proposal, but signs only once. With its pre-prepare or prepare it signs
// a lock, which is the digest of a secret key. Its commit reveals the key. Together they prove the commit to anyone, as
// a second signature would, and a replica that has verified the first vote needs only a hash for the second.
// Pre-prepare and prepare share one statement, and differ only in whether the signer is the view's primary.

const keyLength = 32

function voteStatement(instance: string, { view, sequence, digest }: Proposal, lock: Uint8Array): Uint8Array {
  return statement(instance, 'vote', (out) => {
    out.u53(view)
    out.u53(sequence)
    out.text(digest)
    out.bytes(lock)
  })
}

/**
 * Derives the key that the commit for this proposal reveals. It is deterministic, so that it survives a restart. Its
 * secret is this replica's signature of a fixed statement, which is never sent.
 */
function keyOf({ env, options }: Signing, { view, sequence, digest }: Proposal): Uint8Array {
  const secret = env.sign(statement(options.instance, 'keys', () => {}))
  const out = emptyWriter()
  out.bytes(secret)
  out.u53(view)
  out.u53(sequence)
  out.text(digest)
  return digestBytes(env, out.control.subarray(0, out.length))
}

/** Hashes the bytes, and returns the digest as bytes instead of hexadecimal digits. */
function digestBytes(env: Digests, bytes: Uint8Array): Uint8Array {
  const words = wordsOf(env.digest(bytes))
  const result = new Uint8Array(keyLength)
  // Split each 32-bit word into four bytes, the most significant first.
  for (let i = 0; i < keyLength; i++) result[i] = (words[i >> 2] ?? 0) >>> (24 - 8 * (i & 3))
  return result
}

export function checkpointStatement(
  instance: string,
  { sequence, digest }: Pick<Checkpoint, 'sequence' | 'digest'>,
): Uint8Array {
  return statement(instance, 'checkpoint', (out) => {
    out.u53(sequence)
    out.text(digest)
  })
}

/** Includes the index, because a replica verifies attestations before it knows its own snapshot's digest. */
export function snapshotStatement(instance: string, { index, digest }: Pick<Vouch, 'index' | 'digest'>): Uint8Array {
  return statement(instance, 'snapshot', (out) => {
    out.u53(index)
    out.text(digest)
  })
}

/** Covers the view-change message's claims. The certificates in it carry their own signatures. */
export function viewChangeStatement(
  instance: string,
  claim: { readonly view: View; readonly stable: StableCheckpoint; readonly prepared: readonly PreparedCertificate[] },
): Uint8Array {
  return statement(instance, 'viewChange', (out) => {
    out.u53(claim.view)
    out.u53(claim.stable.sequence)
    out.text(claim.stable.digest)
    out.u32(claim.prepared.length)
    for (const { view, sequence, digest } of claim.prepared) {
      out.u53(view)
      out.u53(sequence)
      out.text(digest)
    }
  })
}

/**
 * Covers the view-change messages (V in the paper) through their signatures. The pre-prepares (O) are left out: they
 * follow from the view-change messages, and each is signed itself.
 */
export function newViewStatement(
  instance: string,
  { view, viewChanges }: Pick<NewView, 'view' | 'viewChanges'>,
): Uint8Array {
  return statement(instance, 'newView', (out) => {
    out.u53(view)
    out.u32(viewChanges.length)
    for (const { signer, signature } of viewChanges) {
      out.text(signer)
      out.bytes(signature)
    }
  })
}

/** The context needed to verify signatures. */
export interface Verifying {
  readonly env: Pick<Signs, 'verify'> & Digests
  readonly options: { readonly instance: string }
}

/** The context needed to create and verify signatures. */
export interface Signing {
  readonly env: Signs & Digests
  readonly options: { readonly instance: string }
}

/** A pre-prepare, prepare or commit. `signature` is the lock (the key, in a commit), then the signature of the lock. */
export type PhaseMessage<P extends Phase> = Proposal & { readonly type: P; readonly signature: Signature }

/** Signs this replica's pre-prepare, prepare or commit for a proposal. */
export function signedPhase<P extends Phase>(
  signing: Signing,
  type: P,
  { view, sequence, digest }: Proposal,
): PhaseMessage<P> {
  const { env, options } = signing
  const proposal = { view, sequence, digest }
  const key = keyOf(signing, proposal)
  const lock = digestBytes(env, key)
  const signed = env.sign(voteStatement(options.instance, proposal, lock))

  const signature = new Uint8Array(keyLength + signed.length)
  signature.set(type === 'commit' ? key : lock)
  signature.set(signed, keyLength)
  return { type, view, sequence, digest, signature }
}

/** Verifies a signature that `signedPhase` has made. */
export function isPhaseSignedBy(
  { env, options }: Verifying,
  phase: Phase,
  proposal: Proposal,
  signer: NodeId,
  signature: Signature,
): boolean {
  if (signature.length <= keyLength) return false

  // Copies cost less than views here: a view makes V8 move a short array's bytes off the heap.
  const lockOrKey = signature.slice(0, keyLength)
  const lock = phase === 'commit' ? digestBytes(env, lockOrKey) : lockOrKey
  return env.verify(signer, voteStatement(options.instance, proposal, lock), signature.slice(keyLength))
}

export function isViewChangeSigned({ env, options }: Verifying, message: ViewChange): boolean {
  return env.verify(message.signer, viewChangeStatement(options.instance, message), message.signature)
}

/** The digest of a replica's state after it has executed everything up to a sequence number. */
export function stateDigest(
  env: Digests,
  sequence: Sequence,
  { history, lastExecuted }: { readonly history: Digest; readonly lastExecuted: Readonly<Record<NodeId, number>> },
): Digest {
  const out = emptyWriter()
  out.u53(sequence)
  out.text(history)
  for (const origin of Object.keys(lastExecuted).toSorted()) {
    out.text(origin)
    out.u53(lastExecuted[origin] ?? 0)
  }
  return env.digest(out.control.subarray(0, out.length))
}

/** Extends the history digest by one request. Equal digests imply the same requests in the same order. */
export function extendedHistory(env: Digests, history: Digest, digest: Digest): Digest {
  const out = emptyWriter()
  out.text(history)
  out.text(digest)
  return env.digest(out.control.subarray(0, out.length))
}
