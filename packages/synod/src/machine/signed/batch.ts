/**
 * The batches in which a client that trusts no single member sends its calls. A batch is one line with tabs between its
 * fields, and stays that text from the client into the log, so that its signature holds.
 *
 * | Batch of | Fields |
 * |---|---|
 * | Commands | The signature of the rest, a `BatchHead` as JSON, and each command |
 * | Queries | A text that nobody can guess, and each query |
 *
 * A call is `[name, input]` or `[name]`, as a result of `encodeValue`.
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'
import { hasFields } from '../stored-json.ts'
import { isCount, type ClientCall } from '../system/clients.ts'
import { decodeValue } from '../values.ts'

export const batchCallsMax = 128
/** A client's newest batch is less than this far ahead of its oldest unfinished one. */
export const batchWindow = 16

/**
 * Identifies a batch of commands. Batches have sequence numbers, like the commands of a client that does not sign. `id`
 * tells apart the processes that share a key.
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
  readonly signedText: string
}

/** An Ed25519 public key in base64. The last character before the padding has two unused bits, which must be zero. */
const signerForm = /^MCowBQYDK2VwAyEA[\d+/A-Za-z]{42}[048AEIMQUYcgkosw]=$/

/**
 * An Ed25519 signature in base64, whose unused bits must be zero too. Members know a batch by its digest, so if another
 * spelling of it were applied, they would not find the outcomes for its client.
 */
const signatureForm = /^[\d+/A-Za-z]{85}[AQgw]==$/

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
  // The three further fields are the signature, the head, and one call too many, which `checkCalls` then refuses.
  const [signature = '', headText = '', ...commands] = text.split('\t', batchCallsMax + 3)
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
  // The two further fields are the nonce, which is dropped, and one call too many, which `checkCalls` then refuses.
  const queries = text.split('\t', batchCallsMax + 2).slice(1)
  checkCalls(queries)
  return queries
}

/**
 * Parses the calls before any is applied. A JSON parser's errors differ between runtimes, so none may become an
 * outcome.
 */
function checkCalls(calls: readonly string[]): void {
  if (calls.length === 0 || calls.length > batchCallsMax)
    throw new Malformed(`a batch must have 1 to ${batchCallsMax} calls`)

  for (const call of calls) if (!Array.isArray(decodeValue(call))) throw new Malformed('a call is not an array')
}

function isHead(head: unknown): head is BatchHead {
  if (!hasFields(head, { cluster: 'string', signer: 'string', id: 'string' })) return false

  const { signer, id, sequence, lowest, since } = head
  if (!signerForm.test(String(signer)) || !/^[\w-]{1,32}$/.test(String(id))) return false
  if (!isCount(sequence) || !isCount(lowest) || !isCount(since)) return false
  return lowest <= sequence && sequence < lowest + batchWindow
}

/** Returns the key as Node.js and OpenSSL write it. */
export function pemOf(signer: string): string {
  return `-----BEGIN PUBLIC KEY-----\n${signer}\n-----END PUBLIC KEY-----\n`
}
