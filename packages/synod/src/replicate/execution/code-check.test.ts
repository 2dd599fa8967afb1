import * as v from 'valibot'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { Rejected } from '../../core/index.ts'
import { Handlers } from '../../machine/declared/handlers.ts'
import { decodeValue, encodeValue, type CommandOperation, type InputSchema } from '../../machine/index.ts'
import { validated } from '../base/validation.ts'
import { checkedCommand, ownUseOf } from './code-check.ts'

// With `execution: 'leader'`, a member validates a call and forwards it to the leader, which runs it. During a
// deployment, the two may have different code. These tests check that the leader refuses the call if its code would
// ignore a field of the input that the sender's code uses, and runs it if only the logic differs.

/** The command's input. The tests' functions only pass its fields on, so their types do not matter. */
type Order = Record<string, never>

/** One deployment's code for the command `order`. */
interface Code {
  /** Validates the input. By default, Zod and Valibot remove the fields that a schema does not declare. */
  readonly schema?: InputSchema
  /** The command's function. It is never called here: the check only looks for field names in its source text. */
  readonly run?: (state: never, order: Order) => unknown
  /** The version that the developer has declared for the state machine. */
  readonly version?: number
}

function handlersOf({ schema, run = (_, order) => order, version = 1 }: Code): Handlers {
  return new Handlers({ commands: { order: run }, inputs: schema && { order: schema } }, version)
}

/**
 * Forwards a call of `order` from a member with the code `sender` to a leader with the code `leader`. Returns the input
 * with which the leader would run the call, or the message of its refusal.
 */
async function forward(input: unknown, sender: Code, leader: Code | Handlers): Promise<unknown> {
  const senderHandlers = handlersOf(sender)
  const { value } = await validated('order', sender.schema, input)
  const text = encodeValue(['order', value], 'command')
  const unvalidated = encodeValue(['order', input], 'command')

  // The request has the command before and after validation, and says which fields the sender's code uses.
  const command = { text } as CommandOperation
  const request = { command, timeLeft: 1, unvalidated, use: ownUseOf(senderHandlers, text, unvalidated) }
  const handlers = leader instanceof Handlers ? leader : handlersOf(leader)

  try {
    const checked = await checkedCommand(request, { handlers, leader: 'a', senderVersion: senderHandlers.version })
    // A command is encoded as [name, input].
    return (decodeValue(checked.text) as unknown[])[1]
  } catch (error) {
    if (!(error instanceof Rejected)) throw error
    return `${error.detail.code}: ${error.message}`
  }
}

function refusalForIgnoring(field: string): string {
  return (
    `version-pending: the code of the leader, member a, would ignore the field ${field} of order: finish the ` +
    'deployment, or make an updated member the leader'
  )
}

// The older code knows only `sku`, and the newer code also knows `note`.
const item = z.object({ sku: z.string() })
const noted = item.extend({ note: z.string().optional() })
const order = { sku: 'tea', note: 'hot' }

const readsSku: Code['run'] = (_, { sku }) => sku
const readsNote: Code['run'] = (_, { sku, note }) => [sku, note]

interface SchemaChange {
  readonly title: string
  readonly input: unknown
  readonly newer: InputSchema
  readonly older: InputSchema
  /** The path of the field that only `newer` keeps. The default is `note`. */
  readonly field?: string
}

test.each<SchemaChange>([
  { title: 'Zod', input: order, newer: noted, older: item },
  {
    title: 'Valibot',
    input: order,
    newer: v.object({ sku: v.string(), note: v.string() }),
    older: v.object({ sku: v.string() }),
  },
  {
    title: 'an async schema',
    input: order,
    newer: noted.refine(async () => true),
    older: item.refine(async () => true),
  },
  {
    title: 'a nested object',
    input: { item: order },
    newer: z.object({ item: noted }),
    older: z.object({ item }),
    field: 'item.note',
  },
  { title: 'an array', input: [{ sku: 'rice' }, order], newer: z.array(noted), older: z.array(item) },
  { title: 'a set', input: new Set([order]), newer: z.set(noted), older: z.set(item) },
  { title: 'a map', input: new Map([[1, order]]), newer: z.map(z.number(), noted), older: z.map(z.number(), item) },
])('a field that only the schema of the sender keeps is refused, with $title', async (change) => {
  const { input, newer, older, field = 'note' } = change

  expect(await forward(input, { schema: newer }, { schema: older })).toBe(refusalForIgnoring(field))
  // The other way round, the newer leader gets the whole input, although the sender's schema would remove the field.
  expect(await forward(input, { schema: older }, { schema: newer })).toEqual(input)
})

test.each<{ title: string; newer?: InputSchema; older?: InputSchema }>([
  { title: 'no schema' },
  { title: 'a schema that keeps undeclared fields', newer: noted.loose(), older: item.loose() },
  { title: 'an async schema that keeps them', newer: noted.loose(), older: item.loose().refine(async () => true) },
])('a field that only the function of the sender reads is refused, with $title', async ({ newer, older }) => {
  const sender = { run: readsNote, ...(newer && { schema: newer }) }
  const leader = { run: readsSku, ...(older && { schema: older }) }

  expect(await forward(order, sender, leader)).toBe(refusalForIgnoring('note'))
  expect(await forward({ sku: 'tea' }, sender, leader)).toEqual({ sku: 'tea' })
})

test.each<{ title: string; input: unknown; schema: InputSchema }>([
  { title: 'Zod', input: order, schema: noted },
  { title: 'Valibot', input: order, schema: v.object({ sku: v.string(), note: v.optional(v.string()) }) },
  { title: 'a schema that keeps undeclared fields', input: order, schema: noted.loose() },
  { title: 'an async schema', input: order, schema: noted.refine(async () => true) },
  { title: 'a nested field', input: { items: [order] }, schema: z.object({ items: z.array(noted) }) },
  { title: 'a map', input: new Map([[1, order]]), schema: z.map(z.number(), noted) },
])('a fix that starts to read a declared field is not refused, with $title', async ({ input, schema }) => {
  expect(await forward(input, { schema, run: readsNote }, { schema, run: readsSku })).toEqual(input)
})

test('a field that both schemas remove is not refused', async () => {
  const input = { ...order, extra: { deep: 1 } }
  const wider = item.extend({ extra: z.object({}) })

  expect(await forward(input, { schema: item, run: readsNote }, { schema: item })).toEqual({ sku: 'tea' })
  expect(await forward(input, { schema: item }, { schema: wider })).toEqual({ sku: 'tea', extra: {} })
})

test('the leader runs a call with the defaults and transforms of its own schema', async () => {
  const withDefault = item.extend({ count: z.number().default(1) })
  const upper = z.object({ sku: z.string().transform((sku) => `${sku.toUpperCase()}!`) })
  const input = { sku: 'tea' }

  expect(await forward(input, { schema: withDefault }, { schema: item })).toEqual(input)
  expect(await forward(input, { schema: item }, { schema: withDefault })).toEqual({ sku: 'tea', count: 1 })
  expect(await forward(input, { schema: upper }, { schema: upper })).toEqual({ sku: 'TEA!' })
  expect(await forward(input, { schema: upper }, {})).toEqual(input)
})

test('the leader accepts binary data in the form that its schema asks for', async () => {
  const schema = z.object({ files: z.array(z.instanceof(Buffer)), hash: z.instanceof(Uint8Array) })
  const input = { files: [Buffer.of(1)], hash: Uint8Array.of(2) }

  expect(await forward(input, { schema }, { schema })).toEqual({ files: [Uint8Array.of(1)], hash: Uint8Array.of(2) })
})

test('the leader rejects an input that its own schema refuses, or cannot store', async () => {
  const unstorable = item.transform(() => new URL('file:///'))

  expect(await forward(order, { schema: noted }, { schema: item.strict() })).toMatch(/^invalid: .*"note"/)
  expect(await forward(order, {}, { schema: unstorable })).toMatch(/^malformed: the leader's schema of order/)
})

test('a command that the leader lacks is refused, unless a later version has removed it', async () => {
  const sender = { version: 1 }
  const leaderAtSameVersion = new Handlers({ commands: {} }, sender.version)
  const leaderAtLaterVersion = new Handlers({ commands: {} }, sender.version + 1)

  expect(await forward(order, sender, leaderAtSameVersion)).toMatch(/^version-pending: .* has no command named order/)
  expect(await forward(order, sender, leaderAtLaterVersion)).toEqual(order)
})

// If the developer has declared a new version, the machine's option `rollout` says which commands are safe during the
// deployment. This check then compares no fields, and so lets `note` pass, although the leader's schema lacks it.
test('between versions, `rollout` decides which fields may be sent', async () => {
  expect(await forward(order, { schema: noted, version: 2 }, { schema: item })).toEqual(order)
})
