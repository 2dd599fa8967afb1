/**
 * The signatures between a client and a PBFT cluster. Some members of such a cluster may be malicious, so both sides
 * sign what they send:
 *
 * - The client signs each batch of commands, so that no member can invent commands in the client's name.
 * - A member signs each _answer_ to a client's _question_, so that the client can count how many members agree.
 *
 * A _statement_ is the exact sequence of bytes that is signed. Public keys and signatures travel as base64 text. For a
 * key, that text is the body of its PEM file.
 *
 * @module
 */
import { createPublicKey, hash, sign, type KeyObject } from 'node:crypto'
import type { CommandBatch, VerifyBatch } from '../../../machine/index.ts'
import { Recent } from '../../../runtime/recent.ts'
import { Ed25519Verifier } from '../../../runtime/signatures.ts'
import type { Subject } from '../messages.ts'

/** A client's request for a signed answer. */
export interface Question {
  /** The kind of request: `commands`, `queries` or `events`. */
  readonly about: Subject
  /** The encoded request. */
  readonly text: string
  /** The SHA-256 hash of `text`. */
  readonly digest: string
}

/** A member's answer to a question. */
export interface Answer {
  /** The public key that signs the answer. This identifies the member, regardless of the connection that was used. */
  readonly key: string
  /**
   * The ID of the member's cluster. The key does not determine it, because a member may use the same key in a second
   * cluster, such as one that was restored from a backup.
   */
  readonly cluster: string
  /** The content: the outcomes of the commands or queries, or the requested events. */
  readonly fields: readonly string[]
}

export function questionOf(about: Subject, text: string): Question {
  return { about, text, digest: digestOf(text) }
}

export function digestOf(text: string): string {
  return hash('sha256', text, 'base64')
}

/**
 * Returns random text that makes a question impossible to guess. Without it, a faulty member could submit a query
 * before the client does. The honest members would sign the result, which would be stale by the time that the client
 * asks.
 */
export function newNonce(): string {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(18))).toString('base64url')
}

export function keyTextOf(publicKey: KeyObject): string {
  return publicKey.export({ type: 'spki', format: 'der' }).toString('base64')
}

// Each statement begins with its kind and a format version. So the signature of a batch can never pass for that of an
// answer, nor for that of one of PBFT's own messages.

function batchStatement(signedText: string): Uint8Array {
  return Buffer.from(`synod batch 1 ${digestOf(signedText)}`)
}

/** The statement includes the question's digest, so that an answer cannot be replayed for another question. */
function answerStatement({ about, digest: questionDigest }: Question, signedText: string): Uint8Array {
  return Buffer.from(`synod answer 1 ${about} ${questionDigest} ${digestOf(signedText)}`)
}

/** Returns the client's signature for an encoded batch of commands. */
export function signBatch(signedText: string, privateKey: KeyObject): string {
  return signStatement(batchStatement(signedText), privateKey)
}

/** Returns the check that members make before they apply a batch: it is for this cluster, and its client signed it. */
export function batchVerifier(cluster: string): VerifyBatch {
  return ({ head, signature, signedText }: CommandBatch) =>
    head.cluster === cluster && isSigned(head.signer, batchStatement(signedText), signature)
}

/** Signs an answer, and encodes it with tabs between its parts: the key, the signature, the cluster, and the fields. */
export function writeAnswer(question: Question, { key, cluster, fields }: Answer, privateKey: KeyObject): string {
  const signedText = [cluster, ...fields].join('\t')
  const signature = signStatement(answerStatement(question, signedText), privateKey)
  return `${key}\t${signature}\t${signedText}`
}

/** Decodes the result of `writeAnswer`. Returns undefined unless one of `keys` has signed it for this question. */
export function readAnswer(
  question: Question,
  encoded: string,
  keys: Pick<ReadonlySet<string>, 'has'>,
): Answer | undefined {
  const [key = '', signature = ''] = encoded.split('\t', 2)
  // The signed text begins after the key, the signature, and the two tabs that follow them.
  const signedText = encoded.slice(key.length + signature.length + 2)
  if (!keys.has(key) || !isSigned(key, answerStatement(question, signedText), signature)) return undefined

  const [cluster = '', ...fields] = signedText.split('\t')
  return { key, cluster, fields }
}

function signStatement(statement: Uint8Array, privateKey: KeyObject): string {
  // Ed25519 has its own hash function, so Node.js expects null as the algorithm.
  return sign(null, statement, privateKey).toString('base64')
}

/** Parsing a key costs about as much as verifying a signature, so the verifiers of recently used keys are cached. */
const verifiersByKey = new Recent<string, Ed25519Verifier>(1024)

/** An `Ed25519Verifier` can hold several keys, each under a name. The verifiers here hold one key, under this name. */
const keyName = 'signer'

function isSigned(key: string, statement: Uint8Array, signature: string): boolean {
  const verifier = verifiersByKey.get(key) ?? createVerifier(key)
  if (verifier === undefined) return false

  verifiersByKey.set(key, verifier)
  return verifier.verify(keyName, statement, Buffer.from(signature, 'base64'))
}

function createVerifier(key: string): Ed25519Verifier | undefined {
  try {
    const publicKey = createPublicKey({ key: Buffer.from(key, 'base64'), format: 'der', type: 'spki' })
    return new Ed25519Verifier({ [keyName]: publicKey })
  } catch {
    // Either the text is not a key, or it is one of the weak keys whose signatures anyone can forge.
    return undefined
  }
}
