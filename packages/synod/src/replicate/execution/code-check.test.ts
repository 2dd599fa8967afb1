import * as v from 'valibot'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { Rejected } from '../../core/index.ts'
import { Handlers } from '../../machine/handlers.ts'
import { decodeValue, encodeValue, type CommandOperation, type InputSchema } from '../../machine/index.ts'
import { validated } from '../calls/validation.ts'
import { checkedCommand, ownUseOf } from './code-check.ts'

// With `execution: 'leader'`, a member validates a call and forwards it to the leader, which runs it. During a
// deployment, the two may have different code. These tests check that the leader refuses the call if its code would
// ignore a field of the input that the sender's code uses, and runs it if only the logic differs.

type Order = Record<string, never>

/** One deployment's code for the command `order`. */
interface Code {
  readonly schema?: InputSchema
  readonly run?: (state: never, order: Order) => unknown
  readonly version?: number
}

function handlersOf({ schema, run = (_, order) => order, version = 1 }: Code): Handlers {
  return new Handlers({ commands: { order: run }, inputs: schema && { order: schema } }, version)
}

/** Returns the input with which the leader runs the call, or the message of its refusal. */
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

test.each<[string, unknown, InputSchema, InputSchema, string]>([
  ['Zod', order, noted, item, 'note'],
  ['Valibot', order, v.object({ sku: v.string(), note: v.string() }), v.object({ sku: v.string() }), 'note'],
  ['an async schema', order, noted.refine(async () => true), item.refine(async () => true), 'note'],
  ['a nested object', { item: order }, z.object({ item: noted }), z.object({ item }), 'item.note'],
  ['an array', [{ sku: 'rice' }, order], z.array(noted), z.array(item), 'note'],
  ['a set', new Set([order]), z.set(noted), z.set(item), 'note'],
  ['a map', new Map([[1, order]]), z.map(z.number(), noted), z.map(z.number(), item), 'note'],
])('a field that only the schema of the sender keeps is refused, with %s', async (_, input, newer, older, field) => {
  expect(await forward(input, { schema: newer }, { schema: older })).toBe(refusalForIgnoring(field))
  // The other way round, the newer leader gets the whole input, although the sender's schema would remove the field.
  expect(await forward(input, { schema: older }, { schema: newer })).toEqual(input)
})

test.each<[string, InputSchema | undefined, InputSchema | undefined]>([
  ['no schema', undefined, undefined],
  ['a schema that keeps undeclared fields', noted.loose(), item.loose()],
  ['an async schema that keeps them', noted.loose(), item.loose().refine(async () => true)],
])('a field that only the function of the sender reads is refused, with %s', async (_, newer, older) => {
  const sender = { run: readsNote, ...(newer && { schema: newer }) }
  const leader = { run: readsSku, ...(older && { schema: older }) }

  expect(await forward(order, sender, leader)).toBe(refusalForIgnoring('note'))
  expect(await forward({ sku: 'tea' }, sender, leader)).toEqual({ sku: 'tea' })
})

test.each<[string, unknown, InputSchema]>([
  ['Zod', order, noted],
  ['Valibot', order, v.object({ sku: v.string(), note: v.optional(v.string()) })],
  ['a schema that keeps undeclared fields', order, noted.loose()],
  ['an async schema', order, noted.refine(async () => true)],
  ['a nested field', { items: [order] }, z.object({ items: z.array(noted) })],
  ['a map', new Map([[1, order]]), z.map(z.number(), noted)],
])('a fix that starts to read a declared field is not refused, with %s', async (_, input, schema) => {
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
  const without = (version: number): Handlers => new Handlers({ commands: {} }, version)

  expect(await forward(order, {}, without(1))).toMatch(/^version-pending: .* has no command named order/)
  expect(await forward(order, {}, without(2))).toEqual(order)
})

// If the developer has declared a new version, the machine's option `rollout` applies, so no fields are compared.
test('between versions, `rollout` decides which fields may be sent', async () => {
  expect(await forward(order, { schema: noted, version: 2 }, { schema: item })).toEqual(order)
})
