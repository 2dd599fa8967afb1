import { expect, test } from 'vitest'
import { collections, versioned } from '../../../src/api/index.ts'
import { sqlite } from '../../../src/api/sqlite.ts'
import { simulateReplicas } from '../../../src/api/simulate-replicas.ts'
import { withoutFaults, initial, migrations, rejected, schema } from '../../fixtures/replicate/declared-commands.ts'

// A machine's declared commands and queries are called by name, on simulated members without faults.

test('SQLite runs commands and queries by name', async () => {
  const machine = sqlite({
    execution: 'all',
    migrations,
    commands: { add: (db, name: string) => db.prepare('INSERT INTO names VALUES (?)').run(name).changes },
    queries: { all: (db) => db.prepare('SELECT name FROM names').all(), broken: (db) => db.prepare('SELECT x').get() },
  })

  await simulateReplicas({ machine, ...withoutFaults }, async (replicas) => {
    const { commands, queries } = replicas.replica()
    expect(await commands.add('ada')).toBe(1)
    expect(await queries.all()).toEqual([{ name: 'ada' }])
    await expect(queries.broken()).rejects.toMatchObject({ ...rejected('thrown'), message: 'no such column: x' })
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

  await simulateReplicas({ machine, ...withoutFaults }, async (replicas) => {
    const member = replicas.replica()
    await member.commands.add('before')
    const { names, position } = await member.queries.all()
    await member.commands.add('after')

    expect(names).toEqual(['before'])
    expect(await member.subscribe({ after: position }).next()).toMatchObject({ value: { event: 'after' } })
  })
})

test('a local query is rejected if its signal is already aborted', async () => {
  const machine = collections(schema, {
    execution: 'all',
    commands: { add: () => 1 },
    queries: { size: ({ names }) => names.size },
  })

  await simulateReplicas({ machine, ...withoutFaults }, async (replicas) => {
    const member = replicas.replica()
    // Wait until the member could serve the query.
    await member.queries.size()

    const local = member.queries.size(undefined, { consistency: 'local', signal: AbortSignal.abort() })

    await expect(local).rejects.toMatchObject(rejected('aborted'))
  })
})

test('a machine moves from apply to commands, and its apply never gets a named command', async () => {
  const previous = { initial, apply: (names: string[], name: string) => [...names, name] }
  const machine = versioned({ previous, initial, commands: { add: (names, name: string) => [...names, name] } })

  await simulateReplicas({ machine, upgradeFrom: previous, ...withoutFaults }, async (replicas) => {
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
