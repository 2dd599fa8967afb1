import { expect, test } from 'vitest'
import { collections, table, type Machine } from '../../machine/index.ts'
import { versioned } from '../../machine/plain/versioned.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: code that is deployed after `close` does not change the past. Method: the new code charges another price, so a
// replay would change the total. A command is a quantity. `deploy` starts a member again with the given machine, and
// `replica()` without a name picks any member. Each machine is made from its price: 1 in the old code, 100 in the new.

/** One run without random faults. */
const calm = { disturbances: false, seeds: 1 }

const plain = (price: number, { initial = 0 } = {}): Machine<number, number, number> => ({
  initial: () => initial,
  apply: (total, quantity) => total + quantity * price,
})

const withVersion = (price: number) =>
  versioned({ version: 1, initial: () => 0, apply: (total: number, quantity: number) => total + quantity * price })

const withTables = (price: number) =>
  collections({ totals: table<string, number>() }, ({ totals }, quantity: number) => {
    totals.set('all', (totals.get('all') ?? 0) + quantity * price)
    return totals.get('all')
  })

test.each([
  { engine: 'raft', members: ['a'] },
  { engine: 'raft', members: ['a', 'b', 'c'] },
  { engine: 'multi-paxos', members: ['a', 'b', 'c'] },
] as const)('$engine members $members keep their state when they are closed and get other code', async (setting) => {
  await simulateReplicas({ ...calm, ...setting, machine: plain(1) }, async (replicas) => {
    for (let count = 0; count < 3; count++) await replicas.replica().propose(1)

    await Promise.all(replicas.members.map(async (member) => replicas.replica(member).close()))
    for (const member of replicas.members) replicas.deploy(member, plain(100))

    for (const member of replicas.members) expect(await replicas.replica(member).read()).toBe(3)
    expect(await replicas.replica().propose(1)).toBe(103)
  })
})

test('a versioned state is kept', async () => {
  await simulateReplicas({ ...calm, members: ['a'], machine: withVersion(1) }, async (replicas) => {
    await replicas.replica().propose(1)

    await replicas.replica().close()
    replicas.deploy('a', withVersion(100))

    expect(await replicas.replica().propose(1)).toBe(101)
  })
})

test('collections are kept during a rolling restart', async () => {
  await simulateReplicas({ ...calm, machine: withTables(1) }, async (replicas) => {
    await replicas.replica().propose(1)

    for (const member of replicas.members) {
      await replicas.replica(member).close()
      replicas.deploy(member, withTables(100))
      await replicas.sleep(1000)
    }

    expect(await replicas.replica().propose(1)).toBe(101)
  })
})

test('the initial state may still change if no command has run', async () => {
  await simulateReplicas({ ...calm, members: ['a'], machine: plain(1) }, async (replicas) => {
    await replicas.replica().read()

    await replicas.replica().close()
    replicas.deploy('a', plain(1, { initial: 50 }))

    expect(await replicas.replica().read()).toBe(50)
  })
})

test('a local read fails if its member crashes while it replays its log', async () => {
  // Each command takes 10 ms of simulated time, so that the replay lasts long enough to be interrupted.
  let block = (_milliseconds: number): void => {}
  const machine: Machine<number, number, number> = {
    initial: () => 0,
    apply(total, quantity) {
      block(10)
      return total + quantity
    },
  }
  const errors: unknown[] = []

  await simulateReplicas({ ...calm, keepsLog: true, machine }, async (replicas) => {
    block = (milliseconds) => replicas.block(milliseconds)
    for (let count = 0; count < 20; count++) await replicas.replica('a').propose(1)
    await replicas.sleep(1000)

    for (let delay = 0; delay < 400; delay += 40) {
      replicas.crash('a')
      replicas.start('a')
      await replicas.sleep(delay)

      const reading = replicas.replica('a').read((total) => total, { consistency: 'local' })
      replicas.crash('a')
      await reading.catch((error: unknown) => errors.push(error))
    }
  })

  expect(errors).toContainEqual(expect.objectContaining({ name: 'Rejected' }))
})
