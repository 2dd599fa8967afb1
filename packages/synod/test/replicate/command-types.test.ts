import * as v from 'valibot'
import { expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import { collections, replicate, reply, table, versioned, type CommandContext } from '../../src/api/index.ts'
import type { Replicated } from '../../src/api/index.ts'
import { sqlite } from '../../src/api/sqlite.ts'
import type { ClientApi } from '../../src/machine/index.ts'
import type { Commands } from '../../src/replicate/calls/calls.ts'
import type { Database, ReadonlyDatabase } from '../../src/sqlite/index.ts'

// Goal: TypeScript infers the types of a machine's commands and queries from its definition, and refuses wrong calls.
// Method: the compiler checks these tests. The functions that start members are never called.

const options = { node: 'a', data: '', members: {} }

test('sqlite infers the input and the result of each command and query', () => {
  const machine = sqlite({
    migrations: [''],
    inputs: {
      add: z.object({ name: z.string(), tries: z.number().default(3) }),
      find: v.pipe(v.string(), v.transform(Number)),
    },
    commands: {
      add(db, job, { now }) {
        expectTypeOf(db).toEqualTypeOf<Database>()
        expectTypeOf(job).toEqualTypeOf<{ name: string; tries: number }>()
        return { id: now }
      },
      mail: (_db, to: string, { effect }: CommandContext<{ to: string }, 'sent'>) => effect({ to }),
      purge: (db) => db.prepare('').run().changes,
    },
    queries: {
      find(db, id) {
        expectTypeOf(db).toEqualTypeOf<ReadonlyDatabase>()
        return [id]
      },
      page: (_db, limit: number = 10) => String(limit),
    },
    internal: ['purge'],
  })

  expectTypeOf<ClientApi<typeof machine>['event']>().toEqualTypeOf<'sent'>()
  // Clients cannot call the internal command `purge`.
  expectTypeOf<keyof Commands<ClientApi<typeof machine>>>().toEqualTypeOf<'add' | 'mail'>()

  // `expectTypeOf` does not call this function. It only checks the type of what it returns.
  expectTypeOf(async () => {
    const member = await replicate({
      ...options,
      machine,
      perform: (effect) => void expectTypeOf(effect).toEqualTypeOf<{ to: string }>(),
    })
    const { commands, queries } = member
    expectTypeOf(member).toExtend<Replicated<ReadonlyDatabase, never, unknown>>()

    // @ts-expect-error -- the input is required
    await commands.add()
    // @ts-expect-error -- the input belongs to another command
    await commands.mail({ name: '' })
    // @ts-expect-error -- options come second, even without an input
    await commands.purge({ signal: AbortSignal.abort() })
    // @ts-expect-error -- `propose` checks the input too
    await member.propose(['mail', 1])

    return Promise.all([commands.add({ name: '' }), commands.purge(), queries.find('1'), queries.page()])
  }).returns.resolves.toEqualTypeOf<[{ id: number }, number, number[], string]>()
})

test('collections infer inputs and results, including the results of the previous version', () => {
  const schema = { hits: table<string, number>() }
  const previous = collections(schema, { commands: { visit: ({ hits }, page: string) => hits.has(page) } })
  const machine = collections(schema, {
    version: 2,
    previous,
    migrate({ hits }, old) {
      hits.set('', old.hits.size)
    },
    commands: { visit: ({ hits }, page) => hits.get(page) ?? 0, echo: (_, text: string) => text },
    queries: { pages: ({ hits }) => Array.from(hits, ([page]) => page) },
    inputs: { visit: z.string() },
  })

  expectTypeOf<ClientApi<typeof machine>['event']>().toBeUnknown()
  expectTypeOf<keyof ClientApi<typeof previous>['queries']>().toBeNever()

  expectTypeOf(async () => {
    const { commands, queries } = await replicate({ ...options, machine })
    // `visit` may still run in the previous version, so its result has either version's type.
    return Promise.all([commands.visit('/'), commands.echo(''), queries.pages()])
  }).returns.resolves.toEqualTypeOf<[number | boolean, string, string[]]>()
})

test('an immutable state infers inputs and results, also inside the call of replicate', () => {
  expectTypeOf(async () => {
    const { commands, queries } = await replicate({
      ...options,
      machine: versioned({
        initial: () => ({ total: 0 }),
        commands: {
          add: ({ total }, amount: number) => ({ total: total + amount }),
          take: ({ total }) => reply({ total: 0 }, String(total), [{ total }]),
        },
        queries: { total: ({ total }) => total },
      }),
      perform: (effect) => void expectTypeOf(effect).toEqualTypeOf<{ total: number }>(),
    })
    return Promise.all([commands.add(1), commands.take(), queries.total()])
  }).returns.resolves.toEqualTypeOf<[{ total: number }, string, number]>()
})

test('mistakes in a definition are type errors', () => {
  expectTypeOf(() => [
    // @ts-expect-error -- the command does not return the state
    versioned({ initial: () => ({ total: 0 }), commands: { add: () => 1 } }),
    // @ts-expect-error -- the schema's output is not the command's input
    sqlite({ migrations: [''], inputs: { add: z.string() }, commands: { add: (_, n: number) => n } }),
    // @ts-expect-error -- no such name
    sqlite({ migrations: [''], commands: { add: () => 1 }, queries: {}, internal: ['ad'] }),
    // @ts-expect-error -- a query cannot write
    sqlite({ migrations: [''], commands: {}, queries: { purge: (db) => db.prepare('').run() } }),
  ]).toBeFunction()
})
