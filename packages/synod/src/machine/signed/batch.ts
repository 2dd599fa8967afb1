/**
 * Under PBFT, a client may trust no single member. Such a client sends its calls in _batches_, and this file writes and
 * reads them. A batch is one line with tabs between its fields. It goes into the log exactly as the client wrote it, so
 * that every member can verify the signature.
 *
 * | Batch of | Fields |
 * |---|---|
 * | Commands | The signature of the other fields, a `BatchHead` as JSON, and one field for each command |
 * | Queries | A nonce (a text that nobody can guess), and one field for each query |
 *
 * Each command or query is a _call_: the array `[name, input]` or `[name]`, encoded by `encodeValue`.
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'
import { hasFields } from '../values/stored-json.ts'
import { isCount } from '../system/client-record.ts'
import type { ClientCall } from '../system/clients.ts'
import { decodeValue } from '../values/values.ts'

export const batchCallsMax = 128
/** A client numbers its batches. The numbers of its newest and its oldest unfinished batch differ by less than this. */
export const batchWindow = 16
/** A reader splits off at most this many calls. That is one too many, so that `checkCalls` refuses a longer batch. */
const callsReadMax = batchCallsMax + 1

/**
 * Identifies a batch of commands. These fields come from `ClientCall`:
 *
 * - `id` tells apart the processes that share a key.
 * - `sequence` is the number of this batch.
 * - `lowest` is the number of the client's oldest unfinished batch.
 * - `since` is the cluster's count of commands, as the client knew it before it first sent this batch.
 */
export interface BatchHead extends ClientCall {
  /** Keeps a faulty member from repeating the batch in another cluster. */
  readonly cluster: string
  /** An Ed25519 public key: the base64 body of its PEM file. */
  readonly signer: string
}

export interface CommandBatch {
  readonly head: BatchHead
  readonly commands: readonly string[]
  /** In base64. */
  readonly signature: string
  /** The part of the batch that the signature covers. */
  readonly signedText: string
}

/**
 * An Ed25519 public key in base64, after the prefix that all such keys have. The last character before the padding has
 * two unused bits. They must be zero, so that each key has only one spelling.
 */
const signerForm = /^MCowBQYDK2VwAyEA[\d+/A-Za-z]{42}[048AEIMQUYcgkosw]=$/

/**
 * An Ed25519 signature in base64, whose unused bits must be zero too. Members look up a batch's outcomes by a hash of
 * its text. If a faulty member could have another spelling of the batch applied, the client would not get its outcomes.
 */
const signatureForm = /^[\d+/A-Za-z]{85}[AQgw]==$/

const idForm = /^[\w-]{1,32}$/

export function writeCommandBatch(
  head: BatchHead,
  commands: readonly string[],
  sign: (text: string) => string,
): string {
  const signedText = [JSON.stringify(head), ...commands].join('\t')
  return `${sign(signedText)}\t${signedText}`
}

/** Throws `Malformed`. It does not verify the signature. */
export function readCommandBatch(text: string): CommandBatch {
  const fieldsBeforeCalls = 2
  const [signature = '', headText = '', ...commands] = text.split('\t', fieldsBeforeCalls + callsReadMax)
  if (!signatureForm.test(signature)) throw new Malformed('a batch of commands has no signature')
  checkCalls(commands)

  const head = decodeValue(headText)
  if (!isHead(head)) throw new Malformed('a batch of commands has an invalid head')
  return { head, commands, signature, signedText: text.slice(signature.length + 1) }
}

export function writeQueryBatch(nonce: string, queries: readonly string[]): string {
  return [nonce, ...queries].join('\t')
}

/** Throws `Malformed`. */
export function readQueryBatch(text: string): readonly string[] {
  // The only field before the calls is the nonce, which is dropped.
  const fieldsBeforeCalls = 1
  const queries = text.split('\t', fieldsBeforeCalls + callsReadMax).slice(fieldsBeforeCalls)
  checkCalls(queries)
  return queries
}

/**
 * Throws `Malformed` unless the number of calls is allowed, and each is an encoded array. This is checked before any
 * call is applied. A syntax error that was found later would become the call's outcome, and runtimes word it
 * differently.
 */
function checkCalls(calls: readonly string[]): void {
  if (calls.length === 0 || calls.length > batchCallsMax)
    throw new Malformed(`a batch must have 1 to ${batchCallsMax} calls`)

  for (const call of calls) if (!Array.isArray(decodeValue(call))) throw new Malformed('a call is not an array')
}

function isHead(head: unknown): head is BatchHead {
  if (!hasFields(head, { cluster: 'string', signer: 'string', id: 'string' })) return false

  const { signer, id, sequence, lowest, since } = head
  if (!signerForm.test(String(signer)) || !idForm.test(String(id))) return false
  if (!isCount(sequence) || !isCount(lowest) || !isCount(since)) return false
  return lowest <= sequence && sequence < lowest + batchWindow
}

/** Returns the key as Node.js and OpenSSL write it. */
export function pemOf(signer: string): string {
  return `-----BEGIN PUBLIC KEY-----\n${signer}\n-----END PUBLIC KEY-----\n`
}
