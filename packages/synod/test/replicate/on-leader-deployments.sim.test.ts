import { expect, test } from 'vitest'
import { z } from 'zod'
import { collections, table, versioned, type StorageMachine } from '../../src/api/index.ts'
import { sqlite, type Database, type ReadonlyDatabase } from '../../src/api/sqlite.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import type { SimulatedReplicas } from '../../src/testing/replicas/simulated-replicas.ts'
import { elect } from '../fixtures/replicate/leadership.ts'

// By default (`execution: 'all'`), every member runs each command. With `execution: 'leader'`, which the titles call
// "the option", only the leader runs it, and the members store its writes. Their code may then differ.
//
// Goal: with that option, a rolling deployment fails no call, and loses no field. Method: callers keep every running
// member busy, while each member in turn is closed and started with other code. `replicas.deploy(member, code)` starts
// a member with that code, by default the simulation's `machine`. With `upgradeFrom`, members begin with that code.

type AnyMachine = StorageMachine<unknown, never, unknown, unknown>
type Replicas = Pick<SimulatedReplicas<unknown, never, unknown>, 'members' | 'sleep' | 'deploy' | 'heal'> & {
  replica(member: string): {
    readonly ready: boolean
    readonly commands: { sell(input: { item: string }): Promise<string> }
    readonly queries: { sales(): Promise<string[]> }
    close(): Promise<void>
  }
}

/** One run without random crashes and partitions. */
const calm = { seeds: 1, disturbances: false }
const schema = { sales: table<number, string>() }
const createSales = 'CREATE TABLE sales (receipt TEXT)'

let pool = ''

/**
 * Returns an ID from random bytes that were drawn earlier, as nanoid does. No replacement of the random source can make
 * that repeatable, so a command that calls this works only if a single member runs it.
 */
function pooledId(): string {
  if (pool === '') pool = Buffer.from(crypto.getRandomValues(new Uint8Array(1024))).toString('hex')

  const id = pool.slice(0, 16)
  pool = pool.slice(16)
  return id
}

/**
 * Each call of `sell` stores a receipt and returns it. `receipt` supplies its first word, which identifies the code.
 */
function inTables(execution: 'leader' | 'all', receipt: () => string) {
  return collections(schema, {
    execution,
    commands: {
      sell({ sales }, _sale: { item: string }) {
        const text = `${receipt()} ${sales.size}`
        sales.set(sales.size, text)
        return text
      },
    },
    queries: { sales: ({ sales }) => Array.from(sales, ([, text]) => text) },
  })
}

/** The same command and query for a SQLite machine, which always runs them on the leader. */
function sqliteHandlers(receipt: (db: Database) => string) {
  return {
    execution: 'leader',
    commands: {
      sell(db: Database, _sale: { item: string }) {
        const text = `${receipt(db)} ${pooledId()}`
        db.prepare('INSERT INTO sales (receipt) VALUES (?)').run(text)
        return text
      },
    },
    queries: {
      sales: (db: ReadonlyDatabase) =>
        db.prepare<[string]>('SELECT receipt FROM sales', { returnArrays: true }).all().flat(),
    },
  } as const
}

function inDatabase(receipt: string) {
  return sqlite({ migrations: [createSales], ...sqliteHandlers(() => receipt) })
}

/**
 * Deploys each machine on all members in turn. Fails unless all calls succeed and are stored once. Returns the first word
 * of the receipts, in their order and without repetitions.
 */
async function deployUnderLoad(replicas: Replicas, machines: readonly AnyMachine[]): Promise<string[]> {
  const calls: Promise<unknown>[] = []
  const load = { isOver: false, drained: '' }

  // Keep calling every member that is ready, except the one being replaced.
  const callers = (async () => {
    while (!load.isOver) {
      const serving = replicas.members.filter((member) => member !== load.drained && replicas.replica(member).ready)
      for (const member of serving) calls.push(replicas.replica(member).commands.sell({ item: 'tea' }).catch(String))
      await replicas.sleep(60)
    }
  })()

  await replicas.sleep(1000)
  for (const machine of machines) {
    for (const member of replicas.members) {
      load.drained = member
      await replicas.replica(member).close()
      replicas.deploy(member, machine)
      while (!replicas.replica(member).ready) await replicas.sleep(20)
      load.drained = ''
      await replicas.sleep(200)
    }
    await replicas.sleep(800)
  }
  load.isOver = true
  await callers

  const results = await Promise.all(calls)
  const stored = await replicas.replica('a').queries.sales()
  expect(results.map(String).toSorted()).toEqual(stored.toSorted())

  const words = stored.map((receipt) => receipt.split(' ')[0] ?? '')
  return words.filter((word, index) => word !== words[index - 1])
}

test.each([
  ['collections', 'raft', (word: string) => inTables('leader', () => `${word} ${pooledId()}`)],
  ['a database', 'multi-paxos', inDatabase],
] as const)('a fix and its rollback fail no call, with %s and %s', async (_, engine, machineWith) => {
  const machine = machineWith('wrong') as ReturnType<typeof inDatabase>

  await simulateReplicas({ ...calm, engine, machine }, async (replicas) => {
    const words = await deployUnderLoad(replicas, [machineWith('fixed'), machine])

    // The leader's code decides the word. While the members' code differs, a change of leader can bring a word back.
    expect(words.join()).toMatch(/^wrong,fixed,.*wrong$/)
  })
})

/** Counts how often a command runs, for one call on a cluster that has settled. */
async function runsOfOneCall(replicas: Replicas, counter: { runs: number }): Promise<number> {
  await replicas.sleep(1000)
  counter.runs = 0

  await replicas.replica('a').commands.sell({ item: 'tea' })
  await replicas.sleep(1000)
  return counter.runs
}

function countingMachine(execution: 'leader' | 'all', counter: { runs: number }) {
  return inTables(execution, () => {
    counter.runs++
    return 'sale'
  })
}

/** The simulation runs a command twice on each of the three members, to check that it is deterministic. */
const runsOnAll = 6

test.each([
  ['on', 'all', 'leader', 1],
  ['off', 'leader', 'all', runsOnAll],
] as const)('a rolling deployment turns the option %s', async (_, before, after, runs) => {
  const counter = { runs: 0 }

  await simulateReplicas({ ...calm, machine: countingMachine(before, counter) }, async (replicas) => {
    await deployUnderLoad(replicas, [countingMachine(after, counter)])

    expect(await runsOfOneCall(replicas, counter)).toBe(runs)
  })
})

test('one member with the option is enough', async () => {
  const counter = { runs: 0 }

  await simulateReplicas({ ...calm, machine: countingMachine('all', counter) }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    replicas.deploy('c', countingMachine('leader', counter))
    await elect(replicas, 'b')

    expect(await runsOfOneCall(replicas, counter)).toBe(1)
  })
})

// The option takes effect only once the cluster has raised its "level", which says which of Synod's formats are in
// force. The members in `holding` start with `holdUpgrade`, which postpones that raise until they restart without it,
// or until `finalizeUpgrade()` is called.
test('a deployment that also raises the cluster level fails no call', async () => {
  const counter = { runs: 0 }
  const holding = new Set(['a', 'b', 'c'])

  await simulateReplicas({ ...calm, holding, machine: countingMachine('all', counter) }, async (replicas) => {
    await replicas.replica('a').read()
    holding.clear()
    await deployUnderLoad(replicas, [countingMachine('leader', counter)])

    expect(await runsOfOneCall(replicas, counter)).toBe(1)
  })
})

test('until the cluster level is raised, an existing cluster runs commands on every member', async () => {
  const counter = { runs: 0 }

  await simulateReplicas(
    { ...calm, holding: new Set('c'), machine: countingMachine('all', counter) },
    async (replicas) => {
      await replicas.replica('a').commands.sell({ item: 'tea' })
      replicas.deploy('a', countingMachine('leader', counter))

      expect(await runsOfOneCall(replicas, counter)).toBe(runsOnAll)
    },
  )
})

test.each(['a', 'c'])('in a new cluster in which a holds the upgrade, a call on %s waits for it', async (member) => {
  await simulateReplicas({ ...calm, holding: new Set('a'), machine: inDatabase('sale') }, async (replicas) => {
    const { commands, queries } = replicas.replica(member)
    await expect(commands.sell({ item: 'tea' })).rejects.toMatchObject({
      name: 'Rejected',
      detail: { code: 'version-pending' },
      message: expect.stringContaining('finalizeUpgrade()'),
    })

    const waiting = commands.sell({ item: 'tea' })
    await replicas.replica('a').finalizeUpgrade()

    expect([await waiting]).toEqual(await queries.sales())
  })
})

const migrations = [createSales, 'ALTER TABLE sales ADD note TEXT']
/** Lets `sell` run in the new code while the cluster still has version 1. */
const rollout = { from: 1, to: 2, commands: { sell: true } }
/** A receipt begins with the version of the schema, which is its number of migrations. */
const withVersion = sqliteHandlers((db) => `v${db.version}`)

test.each([
  ['rollout', sqlite({ migrations, ...withVersion, rollout })],
  ['previous', sqlite({ migrations, ...withVersion, rollout, previous: inDatabase('v1') })],
])('a migration with `%s` fails no call', async (_, next) => {
  await simulateReplicas({ ...calm, machine: inDatabase('v1') }, async (replicas) => {
    expect(await deployUnderLoad(replicas, [next])).toEqual(['v1', 'v2'])
  })
})

test('a machine with an immutable state is converted to collections that run on the leader', async () => {
  const previous = versioned({
    initial: (): string[] => [],
    commands: { sell: (sales, item: string) => [...sales, item] },
  })
  const machine = collections(schema, {
    execution: 'leader',
    version: 2,
    previous,
    rollout: { from: 1, to: 2, commands: { sell: true } },
    migrate({ sales }, old) {
      for (const [index, item] of old.entries()) sales.set(index, item)
    },
    commands: { sell: ({ sales }, item: string) => sales.set(sales.size, `${item} ${pooledId()}`) },
    queries: { sales: ({ sales }) => Array.from(sales, ([, text]) => text) },
  })

  await simulateReplicas({ ...calm, machine, upgradeFrom: previous }, async (replicas) => {
    await replicas.replica('a').commands.sell('before')
    replicas.deploy('a')
    await replicas.replica('a').commands.sell('during')
    await replicas.upgrade()
    await replicas.replica('a').commands.sell('after')

    expect(await replicas.replica('b').queries.sales()).toEqual(['before', 'during', expect.stringMatching(/^after ./)])
  })
})

// The newer code adds the command `refund`, and the field `note` to the input of `sell`. Its `refine` accepts
// everything, and only makes the schema asynchronous.
const item = z.object({ item: z.string() })
const older = collections(schema, {
  execution: 'leader',
  inputs: { sell: item },
  commands: { sell: (_, sale) => sale },
})
const newer = collections(schema, {
  execution: 'leader',
  inputs: { sell: item.extend({ note: z.string().optional() }).refine(async () => true) },
  commands: { sell: (_, sale) => sale, refund: () => 'refunded' },
})

test('a new command or field waits for an updated leader, while other calls continue', async () => {
  await simulateReplicas({ ...calm, machine: newer, upgradeFrom: older }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    for (const member of ['b', 'c']) replicas.deploy(member)
    await elect(replicas, 'a')
    const { commands } = replicas.replica('b')

    const results: unknown[] = []
    const waiting = [commands.refund(), commands.sell({ item: 'tea', note: 'hot' })].map(async (call) => {
      results.push(await call)
    })
    expect(await commands.sell({ item: 'rice' })).toEqual({ item: 'rice' })
    await replicas.sleep(3000)
    expect(results).toEqual([])

    await replicas.replica('a').close()
    replicas.deploy('a')
    await Promise.all(waiting)
    expect(results).toEqual(['refunded', { item: 'tea', note: 'hot' }])
  })
})

test('a new command or field is rejected at the timeout if the leader stays outdated', async () => {
  await simulateReplicas({ ...calm, machine: newer, upgradeFrom: older }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    replicas.deploy('b')
    await elect(replicas, 'a')
    const { commands } = replicas.replica('b')

    const calls = [commands.refund(), commands.sell({ item: 'tea', note: 'hot' })]
    const errors = await Promise.all(calls.map(async (call) => call.catch((error: unknown) => error)))

    const rejected = { name: 'Rejected', detail: { code: 'version-pending' } }
    expect(errors).toMatchObject([
      { ...rejected, message: expect.stringContaining('member a, has no command named refund: finish the deployment') },
      { ...rejected, message: expect.stringContaining('member a, would ignore the field note of sell') },
    ])
  })
})

test('a member that diverges after a fix suggests the option', async () => {
  const run = simulateReplicas({ ...calm, machine: inTables('all', () => 'wrong') }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
    replicas.deploy(
      'c',
      inTables('all', () => 'fixed'),
    )
    await replicas.replica('a').commands.sell({ item: 'tea' })
    await replicas.sleep(5000)
  })

  await expect(run).rejects.toThrow("set `execution: 'leader'`")
})
