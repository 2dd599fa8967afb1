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

// A "statement" is the byte string that a replica signs. This file builds and verifies the statements, and computes the
// digests in them.
//
// Each statement starts with the names of the protocol and the cluster (`instance`), so that its signature cannot be
// replayed elsewhere. Then comes its kind, so that a vote is not valid as a checkpoint, for example. A statement need
// not name its signer, because a signature is valid for only one replica.

/** Stands for the digest of the null request, a no-op that fills gaps. No real request is known to have this digest. */
export const nullRequest: Digest = '0'.repeat(64)

/** The byte that identifies each kind of statement. Signatures cover it, so these values must never change. */
const kindBytes = { request: 1, vote: 2, keys: 3, checkpoint: 5, viewChange: 6, newView: 7, snapshot: 8 } as const

// Allocating a buffer takes longer than writing a statement. So everything is written in one reused `scratch` writer,
// and finished statements are copied from there into a slab, which hands out parts of a large buffer.
const scratch = new Writer()
const finishedStatements = new Slab()

/** Empties the shared `scratch` writer and returns it. Whatever it held before is no longer valid. */
function emptyWriter(): Writer {
  scratch.reset()
  return scratch
}

/** Builds a statement from the common prefix and the fields that `write` appends. */
function statement(instance: string, kind: keyof typeof kindBytes, write: (out: Writer) => void): Uint8Array {
  const out = emptyWriter()
  out.text('synod pbft 1')
  out.text(instance)
  out.u8(kindBytes[kind])
  write(out)
  return finishedStatements.copy(out.control, out.length)
}

/**
 * Digests a request, which is identified by the member that made it (`origin`) and by that member's number for it
 * (`sequence`). The command's bytes are hashed separately, so that large commands are not copied.
 */
export function digestOf(env: Digests, { origin, sequence, bytes }: Command, content: Content = 'operations'): Digest {
  const out = emptyWriter()
  // A request holds client operations or a member's metadata. Only the rare kind, metadata, is named in the digest.
  if (content !== 'operations') out.text(content)
  out.text(origin)
  out.u53(sequence)
  out.text(env.digest(bytes))
  return env.digest(out.written)
}

export function requestStatement(instance: string, digest: Digest): Uint8Array {
  return statement(instance, 'request', (out) => out.text(digest))
}

export type Phase = 'prePrepare' | 'prepare' | 'commit'

// A replica votes twice for a proposal: first with a pre-prepare or a prepare, and then with a commit. Signatures are
// costly, so unlike in the PBFT paper, one signature serves both votes. That works with a "key" and a "lock":
//
// 1. The replica derives a secret key for this one proposal. It is a one-time value, and is not used to sign anything.
//    The lock is the hash of the key.
// 2. The replica signs the proposal together with the lock. Its first vote carries that signature and the lock.
// 3. Its commit carries the same signature, and the key in place of the lock. Nobody can compute the key from the lock,
//    so whoever holds the key can prove that this replica has sent its commit.
//
// So the field `signature` of a vote has two parts, and the second is the same in both votes:
//
//     pre-prepare or prepare:   hash(key)   sign(proposal, hash(key))
//     commit:                   key         sign(proposal, hash(key))
//
// A receiver that has verified the first vote therefore needs only one hash to verify the commit.
//
// A pre-prepare and a prepare have the same statement. They differ only in whether the signer is the view's primary.

/** The length of a key in bytes. Keys and locks are both hashes, so a lock has the same length. */
const keyLength = 32

function voteStatement(instance: string, { view, sequence, digest }: Proposal, lock: Uint8Array): Uint8Array {
  return statement(instance, 'vote', (out) => {
    out.u53(view)
    out.u53(sequence)
    out.text(digest)
    out.bytes(lock)
  })
}

/** Derives the key for this proposal. It is deterministic, so the replica finds the same key after a restart. */
function keyOf({ env, options }: Signing, { view, sequence, digest }: Proposal): Uint8Array {
  // The secret is our signature of a statement without any fields. Nobody else can compute it, and it is never sent.
  const secret = env.sign(statement(options.instance, 'keys', () => {}))

  const out = emptyWriter()
  out.bytes(secret)
  out.u53(view)
  out.u53(sequence)
  out.text(digest)
  return digestBytes(env, out.written)
}

/** Hashes the bytes, and returns the digest as bytes instead of hexadecimal digits. */
function digestBytes(env: Digests, bytes: Uint8Array): Uint8Array {
  const words = wordsOf(env.digest(bytes))
  const result = new Uint8Array(keyLength)
  // Split each 32-bit word into four bytes, the most significant first.
  for (let i = 0; i < keyLength; i++) {
    const word = words[i >> 2] ?? 0
    const byteInWord = i & 3
    // The array keeps only the lowest eight bits of the value.
    result[i] = word >>> (24 - 8 * byteInWord)
  }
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

/**
 * States that the signer has written the snapshot with this `index` and `digest`. The digest alone would not do. A
 * receiver may still be writing its own snapshot, whose digest it does not know yet, and matches the statement to that
 * snapshot by the index.
 */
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
 * Covers the view-change messages through their signatures. The pre-prepares are left out: they follow from the
 * view-change messages, and each is signed itself.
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

/**
 * A pre-prepare, prepare or commit. The first `keyLength` bytes of `signature` are the key in a commit, and otherwise
 * the lock. The signature proper follows them.
 */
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
  const lockSignature = env.sign(voteStatement(options.instance, proposal, lock))

  const signature = new Uint8Array(keyLength + lockSignature.length)
  signature.set(type === 'commit' ? key : lock)
  signature.set(lockSignature, keyLength)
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

  // `slice` is faster than `subarray` here, which would make V8 move a short array's bytes off the heap.
  const lockOrKey = signature.slice(0, keyLength)
  const lock = phase === 'commit' ? digestBytes(env, lockOrKey) : lockOrKey
  return env.verify(signer, voteStatement(options.instance, proposal, lock), signature.slice(keyLength))
}

export function isViewChangeSigned({ env, options }: Verifying, message: ViewChange): boolean {
  return env.verify(message.signer, viewChangeStatement(options.instance, message), message.signature)
}

/**
 * The digest of a replica's state after it has executed everything up to `sequence`. `history` is the digest of those
 * requests, and `lastExecuted` has each member's latest request number.
 */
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
  return env.digest(out.written)
}

/** Extends the history digest by one request. Equal digests imply the same requests in the same order. */
export function extendedHistory(env: Digests, history: Digest, digest: Digest): Digest {
  const out = emptyWriter()
  out.text(history)
  out.text(digest)
  return env.digest(out.written)
}
