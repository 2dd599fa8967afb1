import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  compareResultNames,
  compareTargetNames,
  sortTargetNames,
  type Fields,
  type Json,
} from '../../test/fixtures/store/transcript-requests.ts'
import { StoreServer } from '../../test/fixtures/store/transcript-server.ts'
import { compareResults, compareTargets, sortTargets } from './index.ts'

// Replays transcripts from a real etcd (packages/server/testdata/etcd-api/README.md) against the store, and compares
// the responses. `StoreServer` takes a request in etcd's JSON through its check, the codec and the state machine, and
// returns the response as JSON. The server's tests cover streams, HTTP and the calls that do not involve the store.

const folder = join(import.meta.dirname, '../../../server/testdata/etcd-api')

/** A line of a transcript: the start of a scenario, or a request with etcd's response. */
interface Line {
  /** The name of the scenario that starts here. */
  readonly scenario?: string
  /** A call such as `KV/Put`, or an action such as `@restart`. */
  readonly op?: string
  readonly request?: Fields
  readonly response?: Json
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
  const [kind, first, second] = placeholder.split(':')
  if (kind === '$array') {
    expect(actual, where).toHaveLength(Number(first))
  } else if (kind === '$range') {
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
  const server = new StoreServer()
  let calls = 0

  for (const [i, line] of scenario(file, name).entries()) {
    const where = `${file}, ${name}, line ${i + 1}: ${line.op ?? ''} ${line.note ?? ''}`
    if (line.op === '@restart') server.restart()
    if (line.op === undefined || line.request === undefined || line.response === undefined) continue

    const actual = server.call(line.op, line.request)
    // This call does not involve the store.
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
