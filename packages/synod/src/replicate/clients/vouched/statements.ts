/**
 * What PBFT clients and members sign: a client signs its batches of commands, and a member signs its answers to the
 * client's questions. A key is the base64 body of its PEM file, and a signature is in base64.
 *
 * @module
 */
import { createPublicKey, hash, sign, type KeyObject } from 'node:crypto'
import type { CommandBatch, VerifyBatch } from '../../../machine/index.ts'
import { Recent } from '../../../runtime/recent.ts'
import { Ed25519Verifier } from '../../../runtime/signatures.ts'
import type { Subject } from '../messages.ts'

/** A request that a member answers with its signature: a batch of commands or queries, or a request for events. */
export interface Question {
  readonly about: Subject
  readonly text: string
  /** The result of `digestOf` for the text. */
  readonly digest: string
}

/** A response whose signature has been verified. It counts for its key, whichever connection has carried it. */
export interface Answer {
  readonly key: string
  /** A member may use its key in another cluster too, such as one that was restored from a backup. */
  readonly cluster: string
  /** Outcomes, or events. */
  readonly fields: readonly string[]
}

export function digestOf(text: string): string {
  return hash('sha256', text, 'base64')
}

/**
 * Makes a question unique. A faulty member that could guess a query would have it ordered early, and the others would
 * sign stale results.
 */
export function newNonce(): string {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(18))).toString('base64url')
}

export function questionOf(about: Subject, text: string): Question {
  return { about, text, digest: digestOf(text) }
}

export function keyTextOf(publicKey: KeyObject): string {
  return publicKey.export({ type: 'spki', format: 'der' }).toString('base64')
}

// Each kind of statement begins with its own name, so no signature is valid for another kind, or for a message of PBFT.

function batchStatement(signedText: string): Uint8Array {
  return Buffer.from(`synod batch 1 ${digestOf(signedText)}`)
}

function answerStatement({ about, digest }: Question, text: string): Uint8Array {
  return Buffer.from(`synod answer 1 ${about} ${digest} ${digestOf(text)}`)
}

export function signBatch(signedText: string, privateKey: KeyObject): string {
  return sign(null, batchStatement(signedText), privateKey).toString('base64')
}

/** Returns the function with which the machine checks that a batch is for this cluster, and signed by its client. */
export function batchVerifier(cluster: string): VerifyBatch {
  return ({ head, signature, signedText }: CommandBatch) =>
    head.cluster === cluster && isSigned(head.signer, batchStatement(signedText), signature)
}

/** An answer is the member's key, its signature, its cluster's ID and the fields, with tabs between them. */
export function writeAnswer(question: Question, { key, cluster, fields }: Answer, privateKey: KeyObject): string {
  const text = [cluster, ...fields].join('\t')
  const signature = sign(null, answerStatement(question, text), privateKey).toString('base64')
  return `${key}\t${signature}\t${text}`
}

/** Returns undefined unless one of these keys has signed the text as its answer to this very question. */
export function readAnswer(
  question: Question,
  text: string,
  keys: Pick<ReadonlySet<string>, 'has'>,
): Answer | undefined {
  const [key = '', signature = ''] = text.split('\t', 2)
  // Skip the key, the signature, and the tab after each.
  const signedText = text.slice(key.length + signature.length + 2)
  if (!keys.has(key) || !isSigned(key, answerStatement(question, signedText), signature)) return undefined

  const [cluster = '', ...fields] = signedText.split('\t')
  return { key, cluster, fields }
}

/** Caches the parsed keys, because parsing one costs about as much as a verification. */
const verifiers = new Recent<string, Ed25519Verifier>(1024)

function isSigned(key: string, statement: Uint8Array, signature: string): boolean {
  const verifier = verifiers.get(key) ?? verifierOf(key)
  if (verifier === undefined) return false

  verifiers.set(key, verifier)
  // A verifier holds keys by name. `verifierOf` gives it one, named `signer`.
  return verifier.verify('signer', statement, Buffer.from(signature, 'base64'))
}

/** Returns undefined if the text is not a key, or is a key whose signatures anyone could forge. */
function verifierOf(key: string): Ed25519Verifier | undefined {
  try {
    const signer = createPublicKey({ key: Buffer.from(key, 'base64'), format: 'der', type: 'spki' })
    return new Ed25519Verifier({ signer })
  } catch {
    return undefined
  }
}
