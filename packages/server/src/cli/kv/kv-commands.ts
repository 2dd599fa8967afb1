// `synod get`, `del` and `compaction`, which kv-program.ts declares. Each sends one request, prints the response as
// etcdctl does (or as JSON), and returns the exit code.
//
// `client.ask` makes a read, and `client.change` a write. Both take the gRPC method, a function that encodes the
// request (`writeX`), and a function that decodes the response (`readX`).

import {
  readDeleteRangeResponse,
  readPutResponse,
  readRangeResponse,
  writeCompaction,
  writeDeleteRange,
  writeRange,
} from 'synod/internal/wire'
import type { KeyValue } from 'synod/internal/store'
import { agreedRange } from './agreement.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { delRequest, getRequest } from './kv-requests.ts'
import type { DelFlags, GetFlags, IntervalFlags } from './kv-requests.ts'
import { withLocalClient } from '../local-client.ts'
import { keyValueJson, printBytes, printJson, printLine } from '../../terminal/output.ts'

export interface RangeOptions extends ClientOptions, IntervalFlags {
  /** Print each byte as an escape, such as `\x61`. */
  readonly hex?: boolean
}

export interface GetOptions extends RangeOptions, GetFlags {
  readonly valuesOnly?: boolean
  /** With PBFT: ask all members, and accept only a result on which enough of them agree. */
  readonly agree?: boolean
  /** etcdctl's name for `valuesOnly`. */
  readonly printValueOnly?: boolean
}

export interface CompactionOptions extends ClientOptions {
  /** Wait until the memory of the discarded revisions is freed. */
  readonly physical?: boolean
}

export interface DelOptions extends RangeOptions, DelFlags {}

/** Tells the user of `--agree` how many endpoints have returned the accepted result. */
export function printAgreement(agreeing: number, asked: number): void {
  process.stderr.write(`${agreeing} of ${asked} endpoints agree\n`)
}

export async function get(key: string, end: string | undefined, options: GetOptions): Promise<number> {
  const request = getRequest(key, end, options)
  if (options.agree === true && request.serializable)
    throw new UsageError('--agree reads the latest data, so it cannot be used with --serializable')

  // A serializable read must work without a quorum, but a normal login needs one. `withLocalClient` is like
  // `withClient`, except that it logs in without a quorum.
  const needsLocalLogin = request.serializable && options.user !== undefined
  const withSuitableClient = needsLocalLogin ? withLocalClient : withClient

  // Only `--agree` yields the numbers of endpoints that agree and that were asked.
  const { answer, agreeing, asked } = await withSuitableClient(options, async (client) => {
    if (options.agree === true) return agreedRange(client, request)

    const response = await client.ask('/etcdserverpb.KV/Range', (out) => writeRange(out, request), readRangeResponse)
    return { answer: response, agreeing: undefined, asked: undefined }
  })

  if (asked !== undefined) printAgreement(agreeing, asked)
  if (options.json === true) {
    const { header, kvs, count, more } = answer
    printJson({ revision: header.revision, count, more, kvs: kvs.map(keyValueJson), agreeing, asked })
  } else if (options.countOnly === true) {
    printLine(String(answer.count))
  } else {
    for (const kv of answer.kvs) printKeyValue(kv, options)
  }

  // Only a single key can be "not found". A range without any keys is a success.
  const isSingleKey = request.rangeEnd.length === 0
  const isKeyMissing = answer.count === 0 && isSingleKey
  return isKeyMissing ? exitCodes.notFound : exitCodes.ok
}

function printKeyValue(kv: KeyValue, options: GetOptions): void {
  if (options.keysOnly === true) printParts(options, kv.key)
  else if (options.valuesOnly === true || options.printValueOnly === true) printParts(options, kv.value)
  else printParts(options, kv.key, kv.value)
}

/** Prints each key or value on a line of its own. `--hex` escapes every byte. */
export function printParts({ hex }: RangeOptions, ...parts: readonly Uint8Array[]): void {
  printBytes(...(hex === true ? parts.map(hexEscaped) : parts))
}

/** Replaces each byte with an escape, so that `ab` becomes `\x61\x62`. */
function hexEscaped(part: Uint8Array): Uint8Array {
  return Buffer.from(Array.from(part, (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join(''))
}

export async function del(key: string, end: string | undefined, options: DelOptions): Promise<number> {
  const request = delRequest(key, end, options)
  const answer = await withClient(options, async (client) =>
    client.change('/etcdserverpb.KV/DeleteRange', (out) => writeDeleteRange(out, request), readDeleteRangeResponse),
  )

  if (options.json === true) {
    printJson({ revision: answer.header.revision, ...deletionJson(answer) })
    return exitCodes.ok
  }
  printLine(String(answer.deleted))
  for (const kv of answer.prevKvs) printParts(options, kv.key, kv.value)
  return exitCodes.ok
}

/** The JSON for the result of a deletion, whether alone or in a transaction. */
export function deletionJson({ deleted, prevKvs }: { deleted: number; prevKvs: readonly KeyValue[] }): object {
  return { deleted, ...(prevKvs.length === 0 ? {} : { prevKvs: prevKvs.map(keyValueJson) }) }
}

export async function compaction(revision: number, options: CompactionOptions): Promise<number> {
  const request = { revision, physical: options.physical === true }
  // A compaction's response has only a header. A put's response begins with the same field, so its decoder will do.
  const readHeader = readPutResponse
  const { header } = await withClient(options, async (client) =>
    client.change('/etcdserverpb.KV/Compact', (out) => writeCompaction(out, request), readHeader, {
      // What the user is told if the outcome is unknown, as after a timeout.
      unknown: 'the compaction may have been done, or may still be. It is safe to retry.',
    }),
  )

  if (options.json === true) printJson({ revision: header.revision, compacted: revision })
  else printLine(`compacted revision ${revision}`)
  return exitCodes.ok
}
