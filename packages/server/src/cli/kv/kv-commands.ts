// `synod put`, `get`, `del`, `compaction` and `txn`, which kv-program.ts declares. Each sends one request, prints the
// response as etcdctl does (or as JSON), and returns the exit code.

import {
  writeCompaction,
  writeDeleteRange,
  writePut,
  writeRange,
  writeTxn,
  readDeleteRangeResponse,
  readPutResponse,
  readRangeResponse,
  readTxnResponse,
} from 'synod/internal/wire'
import type { ResponseOp, TxnResponse } from 'synod/internal/wire'
import type { KeyValue, PutRequest } from 'synod/internal/store'
import { agreedPut } from './agreed-put.ts'
import { agreedRange } from './agreement.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { readStandardBytes, readStandardInput } from '../../base/input.ts'
import { delRequest, getRequest, putRequest } from './kv-requests.ts'
import type { DelFlags, GetFlags, IntervalFlags, PutFlags } from './kv-requests.ts'
import { withLocalClient } from '../local-client.ts'
import { keyValueJson, printBytes, printJson, printLine } from '../../terminal/output.ts'

export interface PutOptions extends ClientOptions, PutFlags {
  readonly agree?: boolean
}

export interface RangeOptions extends ClientOptions, IntervalFlags {
  readonly hex?: boolean
}

export interface GetOptions extends RangeOptions, GetFlags {
  readonly valuesOnly?: boolean
  readonly agree?: boolean
  readonly printValueOnly?: boolean
}

export interface CompactionOptions extends ClientOptions {
  readonly physical?: boolean
}

export interface DelOptions extends RangeOptions, DelFlags {}

async function valueFromInput(): Promise<Uint8Array> {
  if (process.stdin.isTTY)
    throw new UsageError('the value is missing: give it as the second argument or on standard input')
  return readStandardBytes()
}

export async function put(key: string, value: string | undefined, options: PutOptions): Promise<number> {
  const given = putRequest(key, value, options)
  const needsInput = value === undefined && !given.ignoreValue
  const request = needsInput ? { ...given, value: await valueFromInput() } : given
  if (options.agree === true) return putAgreed(request, options)

  const answer = await withClient(options, async (client) =>
    client.change('/etcdserverpb.KV/Put', (out) => writePut(out, request), readPutResponse),
  )
  printPut(answer.header.revision, answer.prevKv, options)
  return exitCodes.ok
}

/** `agreement` holds additional fields for JSON. */
function printPut(revision: number, prevKv: KeyValue | undefined, options: PutOptions, agreement: object = {}): void {
  if (options.json === true) {
    printJson({ revision, prevKv: prevKv && keyValueJson(prevKv), ...agreement })
    return
  }

  printLine('OK')
  if (prevKv !== undefined) printBytes(prevKv.key, prevKv.value)
}

/** `put --agree`, which verifies the write with all members of a PBFT cluster. */
async function putAgreed(request: PutRequest, options: PutOptions): Promise<number> {
  if (request.ignoreValue || request.ignoreLease)
    throw new UsageError(
      '--agree verifies the written value and lease, so it cannot be used with --ignore-value or --ignore-lease',
    )

  const { written, previous, agreeing, asked } = await withClient(options, async (client) => {
    // Each member may be tried in turn. One more share of the timeout is left for the reads.
    const timeoutPerMember = parseTime(options.commandTimeout) / (client.endpoints.length + 1)
    return agreedPut(client, { ...request, prevKv: false }, timeoutPerMember)
  })

  printAgreement(agreeing, asked)
  printPut(written.modRevision, request.prevKv ? previous : undefined, options, { agreeing, asked })
  return exitCodes.ok
}

function printAgreement(agreeing: number, asked: number): void {
  process.stderr.write(`${agreeing} of ${asked} endpoints agree\n`)
}

export async function get(key: string, end: string | undefined, options: GetOptions): Promise<number> {
  const request = getRequest(key, end, options)
  if (options.agree === true && request.serializable)
    throw new UsageError('--agree reads the latest data, so it cannot be used with --serializable')

  // A normal login needs a quorum, which a serializable read must not. A local client logs in without one.
  const withReader = request.serializable && options.user !== undefined ? withLocalClient : withClient
  const { answer, agreeing, asked } = await withReader(options, async (client) => {
    if (options.agree === true) return agreedRange(client, request)
    const response = await client.ask('/etcdserverpb.KV/Range', (out) => writeRange(out, request), readRangeResponse)
    return { answer: response, agreeing: undefined, asked: undefined }
  })

  if (asked !== undefined) printAgreement(agreeing, asked)
  if (options.json === true) {
    const { header, kvs, count, more } = answer
    printJson({ revision: header.revision, count, more, kvs: kvs.map(keyValueJson), agreeing, asked })
  } else if (options.countOnly === true) printLine(String(answer.count))
  else for (const kv of answer.kvs) printFound(kv, options)

  // Only a single key can be "not found". An empty range is a success.
  const isKeyMissing = answer.count === 0 && request.rangeEnd.length === 0
  return isKeyMissing ? exitCodes.notFound : exitCodes.ok
}

function printFound(kv: KeyValue, options: GetOptions): void {
  if (options.keysOnly === true) printParts(options, kv.key)
  else if (options.valuesOnly === true || options.printValueOnly === true) printParts(options, kv.value)
  else printParts(options, kv.key, kv.value)
}

/** Prints keys and values unchanged, or escaped with `--hex`. */
export function printParts({ hex }: RangeOptions, ...parts: readonly Uint8Array[]): void {
  printBytes(...(hex === true ? parts.map(escaped) : parts))
}

/** Each byte as `\x61`. */
function escaped(part: Uint8Array): Uint8Array {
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

function deletionJson({ deleted, prevKvs }: { deleted: number; prevKvs: readonly KeyValue[] }): object {
  return { deleted, ...(prevKvs.length === 0 ? {} : { prevKvs: prevKvs.map(keyValueJson) }) }
}

export async function compaction(revision: number, options: CompactionOptions): Promise<number> {
  const request = { revision, physical: options.physical === true }
  // Only the header of the response is needed, and `readPutResponse` reads that.
  const { header } = await withClient(options, async (client) =>
    client.change('/etcdserverpb.KV/Compact', (out) => writeCompaction(out, request), readPutResponse, {
      unknown: 'the compaction may have been done, or may still be. It is safe to retry.',
    }),
  )

  if (options.json === true) printJson({ revision: header.revision, compacted: revision })
  else printLine(`compacted revision ${revision}`)
  return exitCodes.ok
}

export async function txn(options: ClientOptions): Promise<number> {
  if (process.stdin.isTTY) {
    process.stderr.write(
      'Enter comparisons, success operations and failure operations, separated by empty lines. Finish with Ctrl-D:\n',
    )
  }

  const { parseTxn } = await import('./txn-text.ts')
  const request = parseTxn(await readStandardInput())
  const answer = await withClient(options, async (client) =>
    client.change('/etcdserverpb.KV/Txn', (out) => writeTxn(out, request), readTxnResponse),
  )

  if (options.json === true) printJson({ revision: answer.header.revision, ...txnJson(answer) })
  else printTxn(answer)
  return exitCodes.ok
}

function txnJson(answer: TxnResponse): object {
  return { succeeded: answer.succeeded, responses: answer.responses.map(operationJson) }
}

function operationJson(answer: ResponseOp): object {
  if (answer?.type === 'put') return { put: answer.prevKv === undefined ? {} : { prevKv: keyValueJson(answer.prevKv) } }
  if (answer?.type === 'range')
    return { get: { count: answer.count, more: answer.more, kvs: answer.kvs.map(keyValueJson) } }
  if (answer?.type === 'deleteRange') return { del: deletionJson(answer) }
  return answer === undefined ? {} : { txn: txnJson(answer) }
}

function printTxn(answer: TxnResponse): void {
  printLine(answer.succeeded ? 'SUCCESS' : 'FAILURE')
  for (const response of answer.responses) {
    printLine('')
    switch (response?.type) {
      case 'put':
        printLine('OK')
        if (response.prevKv !== undefined) printBytes(response.prevKv.key, response.prevKv.value)
        break
      case 'range':
        for (const kv of response.kvs) printBytes(kv.key, kv.value)
        break
      case 'deleteRange':
        printLine(String(response.deleted))
        for (const kv of response.prevKvs) printBytes(kv.key, kv.value)
        break
      case 'txn':
        printTxn(response)
        break
      case undefined:
        break
    }
  }
}
