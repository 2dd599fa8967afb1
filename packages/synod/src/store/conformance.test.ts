import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { present, Reader, Writer } from '../core/index.ts'
import {
  checkDeleteRange,
  checkLeaseGrant,
  checkPut,
  checkRange,
  checkTxn,
  compareResults,
  compareTargets,
  decodeOperation,
  encodeOperation,
  isReadOnly,
  sortOrders,
  sortTargets,
  ReplicatedStore,
  type Compare,
  type CompareOperand,
  type KeyValue,
  type Operation,
  type OperationResult,
  type RangeRequest,
  type RangeResult,
  type RequestOp,
  type ResponseOp,
  type Store,
  type StoreError,
  type TxnRequest,
} from './index.ts'

// Replays transcripts from a real etcd (testdata/etcd-api/README.md) against the store. A transcript has one JSON
// object per line: the start of a scenario, or a request with etcd's response. Each request goes through its check,
// the codec and the state machine, and a restart goes through a snapshot. The server's tests cover streams, HTTP and
// the calls that do not involve the store.
//
// The helpers convert a transcript's JSON to requests, and results back to JSON. `expectResponses`, at the end, runs
// one scenario.

const folder = join(import.meta.dirname, '../../../server/testdata/etcd-api')

type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json }
type Fields = Readonly<Record<string, Json | undefined>>

interface Line {
  readonly op?: string
  readonly scenario?: string
  readonly request?: Fields
  readonly response?: Json
  readonly repeat?: string
  readonly level?: string
  readonly note?: string
}

/** The lines of one scenario in a transcript. */
function scenario(file: string, name: string): readonly Line[] {
  const lines = readFileSync(join(folder, file), 'utf8').trimEnd().split('\n')
  const parsed = lines.map((line) => JSON.parse(line) as Line)
  const start = parsed.findIndex((line) => line.scenario === name)
  expect(start, `${file} has the scenario ${name}`).toBeGreaterThanOrEqual(0)

  const rest = parsed.slice(start + 1)
  const nextScenario = rest.findIndex((line) => line.scenario !== undefined)
  return nextScenario < 0 ? rest : rest.slice(0, nextScenario)
}

// From JSON to requests

/** Reads an array. `$repeat:3:{…<i>…}` stands for three copies of a template, with their index in place of `<i>`. */
function array(value: Json | undefined): readonly Fields[] {
  if (typeof value !== 'string') return (value ?? []) as readonly Fields[]

  const [, count, template = ''] = /^\$repeat:(\d+):(.*)$/.exec(value) ?? []
  return Array.from({ length: Number(count) }, (_, i) => {
    return JSON.parse(template.replaceAll('<i>', String(i)), encodePlainText) as Fields
  })
}

/** Keys and values are plain text in a template, and base64 everywhere else. */
function encodePlainText(name: string, value: unknown): unknown {
  const isPlainText = (name === 'key' || name === 'value') && typeof value === 'string'
  return isPlainText ? Buffer.from(value).toString('base64') : value
}

/** Reads base64. `$bytes:100` stands for 100 times the letter v. */
function bytes(value: Json | undefined): Uint8Array {
  const text = (value ?? '') as string
  const filled = /^\$bytes:(\d+)$/.exec(text)
  return new Uint8Array(filled === null ? Buffer.from(text, 'base64') : Buffer.alloc(Number(filled[1]), 'v'))
}

const number = (value: Json | undefined): number => Number(value ?? 0)
const flag = (value: Json | undefined): boolean => value === true
const id = (value: Json | undefined): bigint => BigInt((value ?? 0) as string)

/** Reads an enum's number, or its name. A missing field is 0. */
function enumeration(value: Json | undefined, names: readonly string[]): number {
  return typeof value === 'number' ? value : Math.max(0, names.indexOf((value ?? '') as string))
}

// The names of each enum's values, in the order of their numbers.
const sortOrderNames = Object.keys(sortOrders).map((name) => name.toUpperCase())
const sortTargetNames = ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE']
const compareResultNames = ['EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL']
const compareTargetNames = ['VERSION', 'CREATE', 'MOD', 'VALUE', 'LEASE']

/** Lists an enum's names at their numbers, as etcd spells them: `modRevision` is MOD, and `notEqual` is NOT_EQUAL. */
function namesByNumber(values: Readonly<Record<string, number>>): string[] {
  const names: string[] = []
  for (const [name, value] of Object.entries(values))
    names[value] = name.replace('Revision', '').replace('notEqual', 'not_equal').toUpperCase()
  return names
}

test("each value of an enum in the API has the number of etcd's name for it", () => {
  expect(namesByNumber(sortTargets)).toEqual(sortTargetNames)
  expect(namesByNumber(compareResults)).toEqual(compareResultNames)
  expect(namesByNumber(compareTargets)).toEqual(compareTargetNames)
})

function rangeOf(request: Fields): RangeRequest {
  return {
    type: 'range',
    key: bytes(request['key']),
    rangeEnd: bytes(request['rangeEnd']),
    limit: number(request['limit']),
    revision: number(request['revision']),
    sortOrder: enumeration(request['sortOrder'], sortOrderNames),
    sortTarget: enumeration(request['sortTarget'], sortTargetNames),
    serializable: flag(request['serializable']),
    keysOnly: flag(request['keysOnly']),
    countOnly: flag(request['countOnly']),
    minModRevision: number(request['minModRevision']),
    maxModRevision: number(request['maxModRevision']),
    minCreateRevision: number(request['minCreateRevision']),
    maxCreateRevision: number(request['maxCreateRevision']),
  }
}

function operandOf(compare: Fields): CompareOperand | undefined {
  for (const field of ['version', 'createRevision', 'modRevision'] as const) {
    if (compare[field] !== undefined) return { field, number: number(compare[field]) }
  }
  if (compare['value'] !== undefined) return { field: 'value', bytes: bytes(compare['value']) }
  return compare['lease'] === undefined ? undefined : { field: 'lease', id: id(compare['lease']) }
}

function compareOf(compare: Fields): Compare {
  return {
    result: enumeration(compare['result'], compareResultNames),
    target: enumeration(compare['target'], compareTargetNames),
    key: bytes(compare['key']),
    rangeEnd: bytes(compare['rangeEnd']),
    operand: operandOf(compare),
  }
}

function putOf(request: Fields): Extract<Operation, { type: 'put' }> {
  return {
    type: 'put',
    key: bytes(request['key']),
    value: bytes(request['value']),
    lease: id(request['lease']),
    prevKv: flag(request['prevKv']),
    ignoreValue: flag(request['ignoreValue']),
    ignoreLease: flag(request['ignoreLease']),
  }
}

function deleteOf(request: Fields): Extract<Operation, { type: 'deleteRange' }> {
  return {
    type: 'deleteRange',
    key: bytes(request['key']),
    rangeEnd: bytes(request['rangeEnd']),
    prevKv: flag(request['prevKv']),
  }
}

function opOf(op: Fields): RequestOp {
  for (const [name, request] of Object.entries(op)) {
    const fields = request as Fields
    if (name === 'requestRange') return rangeOf(fields)
    if (name === 'requestPut') return putOf(fields)
    if (name === 'requestDeleteRange') return deleteOf(fields)
    if (name === 'requestTxn') return txnOf(fields)
  }
  return undefined
}

function txnOf(request: Fields): TxnRequest {
  return {
    type: 'txn',
    compare: array(request['compare']).map(compareOf),
    success: array(request['success']).map(opOf),
    failure: array(request['failure']).map(opOf),
  }
}

// From results to JSON

/** proto3 JSON omits fields that are 0, empty or false, and writes 64-bit numbers as strings. */
function message(fields: Record<string, unknown>): Fields {
  const json: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(fields)) {
    const encoded = jsonValueOf(value)
    if (!isDefault(encoded)) json[name] = encoded
  }
  return json as Fields
}

function jsonValueOf(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64')
  return typeof value === 'number' || typeof value === 'bigint' ? String(value) : value
}

function isDefault(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0
  return value === '' || value === '0' || value === false || value === undefined
}

const kvOf = (kv: KeyValue): Fields => message({ ...kv })

function rangeFields(result: RangeResult): Record<string, unknown> {
  return { kvs: result.kvs.map(kvOf), more: result.more, count: result.count }
}

function resultFields(result: ResponseOp): Record<string, unknown> {
  switch (result.type) {
    case 'range':
      return rangeFields(result)
    case 'put':
      return { prevKv: result.prevKv === undefined ? undefined : kvOf(result.prevKv) }
    case 'deleteRange':
      return { deleted: result.deleted, prevKvs: result.prevKvs.map(kvOf) }
    case 'txn':
      return { succeeded: result.succeeded, responses: result.responses.map(responseOf) }
  }
}

const responseNames = {
  range: 'responseRange',
  put: 'responsePut',
  deleteRange: 'responseDeleteRange',
  txn: 'responseTxn',
}

/** One response within a transaction. Its header has only the revision, and that of a nested transaction is empty. */
function responseOf(result: ResponseOp): Fields {
  const name = responseNames[result.type]
  const header = result.type === 'txn' ? {} : message({ revision: result.revision })
  return { [name]: { header, ...message(resultFields(result)) } as Json }
}

function expectDecoded(encoded: Uint8Array, operation: Operation): void {
  expect(decodeOperation(new Reader(encoded))).toEqual(operation)
}

/** One member's store behind the API's calls. */
class Server {
  machine = new ReplicatedStore()
  private index = 0

  get store(): Store {
    return this.machine.store
  }

  /** Follows the path of a client's operation: encode it, apply it and return the result. */
  apply(operation: Operation): OperationResult {
    const out = new Writer()
    encodeOperation(out, operation)
    const encoded = out.control.slice(0, out.length)
    expectDecoded(encoded, operation)

    // A command in the log is a list of operations, each with its length in front. This one has a single operation.
    const command = new Writer()
    command.bytes(encoded)
    const applied: OperationResult[] = []
    const context = { applied: (result: OperationResult) => applied.push(result), readable: () => {}, failed: () => {} }
    this.index++
    this.machine.apply(this.index, command.control.slice(0, command.length), [context])
    return present(applied[0], 'an operation has a result')
  }

  restart(): void {
    const source = this.machine.snapshot()
    this.machine = new ReplicatedStore()
    const sink = this.machine.install()
    for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece)
    source.close()
    sink.finish()
  }

  /** Returns the response as JSON, or undefined for a call that does not involve the store. */
  call(op: string, request: Fields): Fields | undefined {
    switch (op) {
      case 'KV/Range':
        return this.respond(this.range(rangeOf(request)))
      case 'KV/Put':
        return this.respond(checkPut(putOf(request)) ?? this.apply(putOf(request)))
      case 'KV/DeleteRange':
        return this.respond(checkDeleteRange(deleteOf(request)) ?? this.apply(deleteOf(request)))
      case 'KV/Txn':
        return this.respond(this.txn(txnOf(request)))
      case 'KV/Compact':
        return this.respond(
          this.apply({ type: 'compact', revision: number(request['revision']), physical: flag(request['physical']) }),
        )
      case 'Lease/LeaseGrant':
        return this.grant(id(request['ID']), number(request['TTL']))
      case 'Lease/LeaseRevoke':
        return this.respond(this.apply({ type: 'leaseRevoke', id: id(request['ID']) }))
      case 'Lease/LeaseLeases':
        return this.leases()
      case 'Lease/LeaseTimeToLive':
        return this.timeToLive(id(request['ID']), flag(request['keys']))
      default:
        return undefined
    }
  }

  private range(request: RangeRequest): RangeResult | StoreError {
    return checkRange(request) ?? this.store.range(request)
  }

  private txn(request: TxnRequest): OperationResult {
    const error = checkTxn(request)
    if (error !== undefined) return error
    return isReadOnly(request) ? this.store.read(request) : this.apply(request)
  }

  private grant(wanted: bigint, ttl: number): Fields {
    // Like etcd, choose an ID if the client gave none, and raise the TTL to the minimum of two seconds.
    const arbitraryId = 7_587_883_112_005_661_441n
    const chosen = wanted === 0n ? arbitraryId : wanted
    const result = checkLeaseGrant(ttl) ?? this.apply({ type: 'leaseGrant', id: chosen, ttlSeconds: Math.max(ttl, 2) })
    if (result.type !== 'leaseGrant') return this.respond(result)
    return this.withHeader({ ID: result.id, TTL: result.ttlSeconds })
  }

  private leases(): Fields {
    const byExpiry = [...this.store.leases.values()].toSorted((a, b) => a.ttlSeconds - b.ttlSeconds)
    return this.withHeader({ leases: byExpiry.map((lease) => message({ ID: lease.id })) })
  }

  private timeToLive(leaseId: bigint, keys: boolean): Fields {
    const lease = this.store.leases.get(leaseId)
    if (lease === undefined) return this.withHeader({ ID: leaseId, TTL: -1 })

    const attached = keys ? lease.sortedKeys().map((key) => Buffer.from(key.text, 'latin1').toString('base64')) : []
    return this.withHeader({ ID: leaseId, TTL: lease.ttlSeconds, grantedTTL: lease.ttlSeconds, keys: attached })
  }

  private respond(result: OperationResult | RangeResult): Fields {
    if (result.type === 'error') return { error: { code: result.code, message: result.message } }

    const isKeyResult =
      result.type === 'range' || result.type === 'put' || result.type === 'deleteRange' || result.type === 'txn'
    expectSame(result.revision, this.store.revision, 'the revision of an answer is the one after it')
    return this.withHeader(isKeyResult ? resultFields(result) : {})
  }

  /** A response with these fields. A store has no IDs and no term, so the header has the transcripts' placeholders. */
  private withHeader(fields: Record<string, unknown>): Fields {
    const header = {
      clusterId: '$cluster',
      memberId: '$member1',
      revision: String(this.store.revision),
      raftTerm: '$term',
    }
    return { header, ...message(fields) }
  }
}

/** Placeholders such as `$cluster` match the values that they stand for. Everything else must be equal. */
function expectSame(actual: Json | undefined, wanted: Json | undefined, where: string): void {
  if (typeof wanted === 'string' && wanted.startsWith('$')) {
    expectPlaceholder(actual, wanted, where)
  } else if (Array.isArray(wanted)) {
    expect(actual, where).toHaveLength(wanted.length)
    for (const [i, inner] of wanted.entries())
      expectSame((actual as readonly Json[])[i], inner as Json, `${where}[${i}]`)
  } else if (typeof wanted === 'object' && wanted !== null) {
    expect(Object.keys(actual ?? {}).toSorted(), where).toEqual(Object.keys(wanted).toSorted())
    for (const [name, inner] of Object.entries(wanted)) expectSame((actual as Fields)[name], inner, `${where}.${name}`)
  } else {
    expect(actual, where).toEqual(wanted)
  }
}

/** `$array:3` is any array of three elements, and `$range:1:5` any number from 1 to 5. Others match any value. */
function expectPlaceholder(actual: Json | undefined, placeholder: string, where: string): void {
  const [, kind, first, second] = /^\$([a-z]+)(?::(-?\d+)(?::(-?\d+))?)?/i.exec(placeholder) ?? []
  if (kind === 'array') {
    expect(actual, where).toHaveLength(Number(first))
  } else if (kind === 'range') {
    expect(Number(actual), where).toBeGreaterThanOrEqual(Number(first))
    expect(Number(actual), where).toBeLessThanOrEqual(Number(second))
  } else {
    expect(actual, where).toBeDefined()
  }
}

const invalidArgument = 3

/** The errors with which Synod deliberately differs from etcd, keyed by the note on the transcript's line. */
const deviations: Readonly<Record<string, string>> = {
  'an unknown sort order': 'etcdserver: invalid sort option',
  'an unknown result': 'etcdserver: invalid compare result',
}

/** Replays a scenario on a new store, and compares each response with etcd's. */
function expectResponses(file: string, name: string): void {
  const server = new Server()
  let calls = 0

  for (const [i, line] of scenario(file, name).entries()) {
    const where = `${file}, ${name}, line ${i + 1}: ${line.op ?? ''} ${line.note ?? ''}`
    if (line.op === '@restart') server.restart()
    if (line.op === undefined || line.request === undefined || line.response === undefined) continue

    const actual = server.call(line.op, line.request)
    if (actual === undefined) continue

    calls++
    const deviation = deviations[line.note ?? '']
    const wanted = deviation === undefined ? line.response : { error: { code: invalidArgument, message: deviation } }
    expectSame(actual as Json, wanted, where)
  }

  expect(calls, 'a scenario asks something of the store').toBeGreaterThan(0)
}

test.each(['put-get', 'put-options', 'range-options', 'delete'])('keys are read and written as in etcd: %s', (name) => {
  expectResponses('kv.jsonl', name)
})

test.each(['compare', 'operations', 'duplicates', 'nested', 'limits'])('transactions run as in etcd: %s', (name) => {
  expectResponses('txn.jsonl', name)
})

test('compaction behaves as in etcd', () => {
  expectResponses('compaction.jsonl', 'compact')
})

test.each(['kubernetes', 'go-concurrency'])(
  'calls from well-known clients get the same responses as from etcd: %s',
  (name) => {
    expectResponses('clients.jsonl', name)
  },
)

test.each(['grant', 'list', 'keys', 'restart'])('leases are granted and revoked as in etcd: %s', (name) => {
  expectResponses('lease.jsonl', name)
})

test('an unknown sort target is rejected without affecting other calls', () => {
  expectResponses('limits.jsonl', 'sort-target')
})
