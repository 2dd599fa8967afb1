import { expect, test } from 'vitest'
import { collections, table, type CommandContext, type StorageMachine } from '../../machine/index.ts'
import { versioned } from '../../machine/versioned.ts'
import { sqlite, type Database, type ReadonlyDatabase } from '../../sqlite/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'
import type { SimulatedReplicas } from './simulated-replicas.ts'

// Goal: code with one more migration, and neither `previous` nor `rollout`, migrates a cluster that was closed. In any
// other case it explains itself, and the previous code still works.

const schema = 'CREATE TABLE t (v)'

/** A negative number is inserted by a timer, a minute later. */
function apply(db: Database, v: number, { now, schedule, effect }: CommandContext<number>): void {
  if (v < 0) {
    schedule('later', now + 60_000, -v)
    return
  }

  db.prepare('INSERT INTO t (v) VALUES (?)').run(v)
  effect(v)
}

const old = sqlite({ migrations: [schema], apply })
const followedBy = (migration: string): typeof old => sqlite({ migrations: [schema, migration], apply })
const machine = followedBy(`ALTER TABLE t ADD note DEFAULT 'new'`)
const three = { machine, upgradeFrom: old, seeds: 1, disturbances: false }
const single = { ...three, members: ['a'] }

type Replicas = SimulatedReplicas<ReadonlyDatabase, number, void, unknown, number>

/** What the replicas of any machine have. */
interface AnyReplicas extends Pick<Replicas, 'members' | 'sleep' | 'fault'> {
  replica(member: string): Pick<ReturnType<Replicas['replica']>, 'close' | 'closed'>
}

async function rowsOf(replicas: Replicas, member: string): Promise<unknown> {
  return replicas.replica(member).read((db) => db.prepare('SELECT * FROM t').all())
}

async function closeAll(replicas: AnyReplicas): Promise<void> {
  await replicas.sleep(1000)
  for (const member of replicas.members) await replicas.replica(member).close()
}

/** Waits until a member stops, and returns why. The simulation continues. */
async function stopOf(replicas: AnyReplicas, member: string): Promise<unknown> {
  const reason = await replicas.replica(member).closed
  replicas.fault = undefined
  return reason
}

function incompatible(text: RegExp): object {
  return { code: 'incompatible', message: expect.stringMatching(text) }
}

test('a single member migrates, shows only the new schema, and keeps its timers and effects', async () => {
  const performed: number[] = []
  let isUp = false
  const perform = (v: number): void => {
    if (!isUp) throw new Error('the receiver is down')
    performed.push(v)
  }

  await simulateReplicas({ ...single, perform }, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.replica().propose(-2)
    await closeAll(replicas)

    isUp = true
    replicas.deploy('a')
    const local = replicas.replica().read((db) => db.version, { consistency: 'local' })
    const first = await replicas.replica().changes().next()

    expect(first.value.version).toBe(2)
    expect(await local).toBe(2)
    await replicas.sleep(61_000)
    expect(await rowsOf(replicas, 'a')).toEqual([1, 2].map((v) => ({ v, note: 'new' })))
    expect(performed).toEqual([1, 2])
  })
})

test('a member that was killed with commands to replay says what to do, and that works', async () => {
  await simulateReplicas(single, async (replicas) => {
    await replicas.replica().propose(1)
    await closeAll(replicas)
    replicas.start('a')
    await replicas.replica().propose(2)

    replicas.deploy('a')
    expect(await stopOf(replicas, 'a')).toMatchObject(incompatible(/must still apply commands.*the previous code/))

    replicas.deploy('a', old)
    expect(await rowsOf(replicas, 'a')).toEqual([{ v: 1 }, { v: 2 }])
    await closeAll(replicas)
    replicas.deploy('a')
    expect(await rowsOf(replicas, 'a')).toEqual([1, 2].map((v) => ({ v, note: 'new' })))
  })
})

test('three closed members wait for the last one, and then migrate', async () => {
  await simulateReplicas(three, async (replicas) => {
    await replicas.replica().propose(1)
    await closeAll(replicas)

    for (const member of ['a', 'b']) replicas.deploy(member)
    await expect(rowsOf(replicas, 'a')).rejects.toThrow('its migration waits: version 2 is not deployed on c')
    replicas.deploy('c')

    for (const member of replicas.members) expect(await rowsOf(replicas, member)).toEqual([{ v: 1, note: 'new' }])
  })
})

test.each([
  ['idle', /version 1 of the state machine still runs on b, c.*`rollout`/],
  ['busy', /must still apply commands of version 1.*`rollout`/],
])('one upgraded member stops, and the others keep serving: %s', async (load, message) => {
  await simulateReplicas(three, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.sleep(1000)
    await replicas.replica('a').close()

    replicas.deploy('a')
    const stop = stopOf(replicas, 'a')
    if (load === 'busy') await replicas.replica('b').propose(-2)

    expect(await stop).toMatchObject(incompatible(message))
    await replicas.replica('b').propose(3)
    replicas.deploy('a', old)
    expect(await rowsOf(replicas, 'a')).toEqual([{ v: 1 }, { v: 3 }])
  })
})

test.each([single, three])('after a migration that throws, the old code and a fix both start: %#', async (setting) => {
  const failing = followedBy('CREATE UNIQUE INDEX once ON t (v)')

  await simulateReplicas(setting, async (replicas) => {
    for (const v of [1, 1]) await replicas.replica().propose(v)
    await closeAll(replicas)

    for (const member of replicas.members) replicas.deploy(member, failing)
    await expect(replicas.replica('a').propose(2)).rejects.toThrow(/version 2 has failed.*UNIQUE.*previous code/)

    for (const member of replicas.members) replicas.deploy(member, old)
    expect(await rowsOf(replicas, 'a')).toEqual([{ v: 1 }, { v: 1 }])
    await closeAll(replicas)
    for (const member of replicas.members) replicas.deploy(member)
    expect(await rowsOf(replicas, 'a')).toEqual([1, 1].map((v) => ({ v, note: 'new' })))
  })
})

// Their code does not say how to read and convert the earlier state, as a list of migrations does.
test.each<[string, (version: number) => StorageMachine<unknown, number, number>]>([
  [
    'collections',
    (version) =>
      collections(
        { t: table<number, number>() },
        ({ t }) => {
          t.set(t.size, 0)
          return t.size
        },
        { version },
      ),
  ],
  ['versioned', (version) => versioned({ version, initial: () => 0, apply: (count: number) => count + 1 })],
])('%s needs `previous`, and leaves the state as it is', async (_, machineAt) => {
  const options = { ...single, machine: machineAt(1), upgradeFrom: machineAt(1) }

  await simulateReplicas(options, async (replicas) => {
    await replicas.replica().propose(0)
    await closeAll(replicas)

    replicas.deploy('a', machineAt(2))
    expect(await stopOf(replicas, 'a')).toMatchObject(incompatible(/snapshot or commands of version 1.*`previous`/))

    replicas.deploy('a')
    expect(await replicas.replica().propose(0)).toBe(2)
  })
})
