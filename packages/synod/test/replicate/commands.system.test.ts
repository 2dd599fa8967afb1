import * as v from 'valibot'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { collections, reply, table, versioned } from '../../src/api/index.ts'
import { sqlite } from '../../src/api/sqlite.ts'
import { simulateReplicas } from '../../src/api/testing.ts'
import { smallMemberOptions } from '../../src/testing/member-world.ts'
import { LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Goal: a machine's declared commands and queries are called by name, with validated inputs and faithful errors.
// Method: simulated members without faults, and real ones where the test needs `replicate()` itself.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`.
//
// With `holdUpgrade`, even a new cluster keeps the formats and limits of earlier Synod releases, so that its members
// could go back to one. `finalizeUpgrade()` ends that.

/** One run of the simulation, without injected faults. */
const calm = { seeds: 1, disturbances: false }
const schema = { names: table<string, number>() }
const migrations = ['CREATE TABLE names (name TEXT)']
const initial = (): string[] => []
const rejected = (code: string): object => ({ name: 'Rejected', detail: { code } })

test('SQLite runs commands and queries by name', async () => {
  const machine = sqlite({
    migrations,
    commands: { add: (db, name: string) => db.prepare('INSERT INTO names VALUES (?)').run(name).changes },
    queries: { all: (db) => db.prepare('SELECT name FROM names').all(), broken: (db) => db.prepare('SELECT x').get() },
  })

  await simulateReplicas({ machine, ...calm }, async (replicas) => {
    const { commands, queries } = replicas.replica()
    expect(await commands.add('ada')).toBe(1)
    expect(await queries.all()).toEqual([{ name: 'ada' }])
    await expect(queries.broken()).rejects.toMatchObject({ ...rejected('thrown'), message: 'no such column: x' })
  })
})

test('a misspelled option is refused, because the caller would lose its guarantee', async () => {
  const machine = collections(schema, { commands: { add: () => 1 } })

  await simulateReplicas({ machine, ...calm }, async (replicas) => {
    const member = replicas.replica()
    await expect(member.commands.add(undefined, { idempotencyKey: 'k' } as never)).rejects.toThrow('expected key')
    expect(() => member.subscribe({ from: '' } as never)).toThrow('expected after')
  })

  const cluster = await LocalCluster.create()
  const options = { ...cluster.options('a', 'a'), holdUpgrades: true }
  await expect(cluster.start(options)).rejects.toThrow('did you mean `holdUpgrade`?')
})

test('a rejection keeps its code and data through a retry, a restart and a snapshot', async () => {
  const data = { until: new Date(5), balance: 7n }
  const machine = collections(schema, {
    commands: {
      fill: ({ names }, name: string) => names.set(name, 0),
      pay({ names }) {
        if (names.size === 0) throw Object.assign(new RangeError('too little'), { code: 'funds', data })
      },
    },
  })

  await simulateReplicas({ machine, ...calm, members: ['a'] }, async (replicas) => {
    // After the first `fill`, `pay` would succeed. So a later rejection must be the stored outcome of the idempotency
    // key. The first restart replays the log, the second follows a snapshot, and the last round only checks.
    const enoughForSnapshot = 2 * Number(smallMemberOptions.snapshots?.entries)
    for (const fillCount of [1, enoughForSnapshot, 0]) {
      await expect(replicas.replica().commands.pay(undefined, { key: 'k' })).rejects.toMatchObject({
        detail: { code: 'thrown', errorCode: 'funds', data },
        cause: { name: 'RangeError', code: 'funds', data },
      })

      for (let i = 0; i < fillCount; i++) await replicas.replica().commands.fill(`${i}`)
      // Only the process dies, so the writes that are not synced yet survive.
      const losesPower = false
      replicas.crash('a', losesPower)
      replicas.start('a')
    }
  })
})

test('a subscription from the position of a query gets exactly the later events', async () => {
  const machine = versioned({
    initial,
    commands: {
      add(names, name: string, { emit }) {
        emit(name)
        return [...names, name]
      },
    },
    queries: { all: (names, _, { position }) => ({ names, position }) },
  })

  await simulateReplicas({ machine, ...calm }, async (replicas) => {
    const member = replicas.replica()
    await member.commands.add('before')
    const { names, position } = await member.queries.all()
    await member.commands.add('after')

    expect(names).toEqual(['before'])
    expect(await member.subscribe({ after: position }).next()).toMatchObject({ value: { event: 'after' } })

    const local = member.queries.all(undefined, { consistency: 'local', signal: AbortSignal.abort() })
    await expect(local).rejects.toMatchObject(rejected('aborted'))
  })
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

  await simulateReplicas({ machine, ...calm }, async (replicas) => {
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
    await expect(member.queries.first('the schema throws')).rejects.toMatchObject(rejected('invalid'))

    // The invalid commands have not reached the log.
    expect(member.metrics().commands).toBe(3)
  })
})

test('only declared names can be called, and internal ones not by clients', async () => {
  const machine = collections(schema, {
    commands: { ['__proto__']: () => 'declared', purge: () => 'purged' },
    queries: { size: ({ names }) => names.size },
    internal: ['purge', 'size'],
  })

  await simulateReplicas({ machine, ...calm }, async (replicas) => {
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
  [['constructor'], 'no command named constructor'],
  ['purge', 'must be [name, input]'],
])('the simulator reports the undeclared command %j as a bug', async (command, message) => {
  const machine = collections(schema, { commands: { purge: () => undefined } })
  const run = simulateReplicas({ machine, ...calm }, async (replicas) => replicas.replica().propose(command as never))

  await expect(run).rejects.toThrow(message)
})

test('a machine moves from apply to commands, and its apply never gets a named command', async () => {
  const previous = { initial, apply: (names: string[], name: string) => [...names, name] }
  const machine = versioned({ previous, initial, commands: { add: (names, name: string) => [...names, name] } })

  await simulateReplicas({ machine, upgradeFrom: previous, ...calm }, async (replicas) => {
    await replicas.replica().propose('old')

    // Only one member gets the new code at first. Its named command must wait for the others: `previous.apply` would
    // append the whole pair ['add', 'new'] to the list.
    const [first = ''] = replicas.members
    replicas.deploy(first)
    const early = replicas.replica(first).commands.add('new')
    await replicas.sleep(1000)
    for (const other of replicas.members.slice(1)) replicas.deploy(other)

    expect(await early).toEqual(['old', 'new'])
  })
})

// A member compares `sourceOf(version)` with that of its previous start, to notice that the machine's code has changed.
test('the source of a version changes with its commands, but not with their order', () => {
  const one = (): string[] => ['one']
  const two = (): string[] => ['two']
  const sources = (commands: Record<string, () => string[]>): unknown[] =>
    [sqlite({ migrations, commands }), collections(schema, { commands }), versioned({ initial, commands })].map(
      (machine) => machine.sourceOf?.(1),
    )

  const original = sources({ a: one, b: two })
  expect(sources({ b: two, a: one })).toEqual(original)
  for (const changed of [...sources({ a: one, b: one }), ...sources({ a: one, c: two })])
    expect(original).not.toContain(changed)
})

const add = (): number => 1

test.each<[string, object]>([
  // oxlint-disable-next-line unicorn/no-thenable -- the mistake under test
  ['commands.then: JavaScript calls', { commands: { then: add } }],
  ['commands must be a plain object', { commands: { __proto__: add } }],
  ['commands.add must be a function', { commands: { add: {} } }],
  ['queries.get must not be async', { commands: {}, queries: { get: async () => 1 } }],
  ['add is both a command and a query', { commands: { add }, queries: { add } }],
  ['inputs: there is no command or query named ad', { commands: { add }, inputs: { ad: z.string() } }],
  ['inputs.add must be a Standard Schema', { commands: { add }, inputs: { add } }],
  ['internal: there is no command or query named ad', { commands: { add }, internal: ['ad'] }],
  ['unknown option intenal', { commands: { add }, intenal: ['add'] }],
  ['either `commands` or `apply`', { commands: { add }, apply: add }],
  ['`queries` requires `commands`', { queries: { add }, apply: add }],
])('an invalid definition is refused: %s', (message, definition) => {
  expect(() => sqlite({ migrations, ...definition } as never)).toThrow(message)
})

test('a command carries 14 MiB of binary data once the upgrade is finalized', async () => {
  const cluster = await LocalCluster.create()
  const machine = collections(schema, { commands: { measure: (_, blob: Uint8Array) => blob.length } })
  const start = async (node: string) =>
    cluster.start({ ...cluster.options(node, 'ab'), machine, holdUpgrade: true, electionTimeout: 2000 })
  const [a] = await Promise.all([start('a'), start('b')])
  const blob = new Uint8Array(14 * 2 ** 20)

  await expect(a.commands.measure(blob)).rejects.toMatchObject(rejected('too-large'))

  await a.finalizeUpgrade()
  expect(await a.commands.measure(blob)).toBe(blob.length)
})

test('a rejection has no errorCode until the upgrade is finalized, because earlier releases store none', async () => {
  const cluster = await LocalCluster.create()
  const fail = (): never => {
    throw Object.assign(new Error('no'), { code: 7 })
  }
  const machine = collections(schema, { commands: { fail } })
  const member = await cluster.start({ ...cluster.options('a', 'a'), machine, holdUpgrade: true })

  await expect(member.commands.fail()).rejects.toHaveProperty('detail', { code: 'thrown' })

  await member.finalizeUpgrade()
  await expect(member.commands.fail()).rejects.toHaveProperty('detail', { code: 'thrown', errorCode: 7 })
})
