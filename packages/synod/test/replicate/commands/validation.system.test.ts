import * as v from 'valibot'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { collections, reply, versioned } from '../../../src/api/index.ts'
import { simulateReplicas } from '../../../src/api/simulate-replicas.ts'
import { withoutFaults, initial, rejected, schema } from '../../fixtures/replicate/declared-commands.ts'
import { LocalCluster } from '../../fixtures/replicate/local-cluster.ts'

// A call with an invalid input, an undeclared name or a misspelled option is refused before it reaches the log.

test('a misspelled option of a call is refused, because the caller would lose its guarantee', async () => {
  const machine = collections(schema, { execution: 'all', commands: { add: () => 1 } })

  await simulateReplicas({ machine, ...withoutFaults }, async (replicas) => {
    const member = replicas.replica()
    await expect(member.commands.add(undefined, { idempotencyKey: 'k' } as never)).rejects.toThrow('expected key')
    expect(() => member.subscribe({ from: '' } as never)).toThrow('expected after')
  })
})

test('a misspelled option of a member is refused, with a suggestion', async () => {
  const cluster = await LocalCluster.create()
  const options = { ...cluster.options('a', 'a'), holdUpgrades: true }

  await expect(cluster.start(options)).rejects.toThrow('did you mean `holdUpgrade`?')
})

test('inputs are validated once, before the proposal, and commands keep their order', async () => {
  let validations = 0
  const machine = versioned({
    initial,
    inputs: {
      // The default value counts how often this schema has run.
      zod: z.object({ tags: z.array(z.string()), id: z.number().default(() => ++validations) }),
      valibot: v.objectAsync({ tags: v.array(v.pipe(v.string(), v.trim())) }),
      first: v.pipe(
        v.string(),
        v.transform((text) => BigInt(text)),
      ),
    },
    commands: {
      zod: (names, { id }) => [...names, `zod ${id}`],
      valibot: (names, { tags }) => reply(names, tags),
      unchecked: (names) => [...names, 'unchecked'],
    },
    queries: { first: (names, count) => names.slice(0, Number(count)) },
  })

  await simulateReplicas({ machine, ...withoutFaults }, async (replicas) => {
    const member = replicas.replica()
    // The first command is validated and the second is not, but the second does not overtake the first.
    await Promise.all([member.commands.zod({ tags: [] }), member.commands.unchecked()])
    expect(await member.queries.first('2')).toEqual(['zod 1', 'unchecked'])
    expect(validations).toBe(1)

    // A command gets the output of its schema, here the trimmed tags.
    expect(await member.commands.valibot({ tags: [' a '] })).toEqual(['a'])

    // `calls.command(name, input, options, caller)` is how a client's call arrives, with an input of any type.
    for (const name of ['zod', 'valibot'])
      await expect(member.calls.command(name, { tags: ['', 1] }, {}, 'client')).rejects.toMatchObject({
        message: expect.stringContaining(`invalid input for ${name}: tags.1: `),
        detail: { code: 'invalid', issues: [{ path: ['tags', 1] }] },
      })

    // The schema of `first` throws if the text is not a number.
    await expect(member.queries.first('the schema throws')).rejects.toMatchObject(rejected('invalid'))

    // The invalid commands have not reached the log.
    expect(member.metrics().commands).toBe(3)
  })
})

test('only declared names can be called, and internal ones not by clients', async () => {
  const machine = collections(schema, {
    execution: 'all',
    commands: { ['__proto__']: () => 'declared', purge: () => 'purged' },
    queries: { size: ({ names }) => names.size },
    internal: ['purge', 'size'],
  })

  await simulateReplicas({ machine, ...withoutFaults }, async (replicas) => {
    const member = replicas.replica()
    // These names are inherited from `Object`, special to promises, or internal. The input 1 is arbitrary.
    for (const name of ['constructor', 'then', 'toString', 'purge', 'size']) {
      await expect(member.calls.command(name, 1, {}, 'client')).rejects.toMatchObject(rejected('undeclared'))
      await expect(member.calls.query(name, 1, {}, 'client')).rejects.toMatchObject(rejected('undeclared'))
    }

    expect(await member.commands['__proto__']()).toBe('declared')
    expect(await member.commands.purge()).toBe('purged')
    expect(await member.queries.size()).toBe(0)
    expect('constructor' in member.commands).toBe(false)
  })
})

test.each([
  { command: ['constructor'], message: 'no command named constructor' },
  { command: 'purge', message: 'must be [name, input]' },
])('the simulator reports the undeclared command $command as a bug', async ({ command, message }) => {
  const machine = collections(schema, { execution: 'all', commands: { purge: () => undefined } })
  const run = simulateReplicas({ machine, ...withoutFaults }, async (replicas) =>
    replicas.replica().propose(command as never),
  )

  await expect(run).rejects.toThrow(message)
})
