import { expect, test } from 'vitest'
import { collections, table, type CommandContext, type StorageMachine } from '../../machine/index.ts'
import { versioned } from '../../machine/versioned.ts'
import { sqlite, type Database, type ReadonlyDatabase } from '../../sqlite/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'
import type { SimulatedReplicas } from './simulated-replicas.ts'

// A rolling upgrade needs extra options: `previous` supplies the old code, and `rollout` says when to switch. These
// tests cover the simple way to upgrade a SQLite machine, without those options: close all members, append a migration
// to the list, and start the members again. In any other situation, the new code must stop with advice, and the old
// code must still work.
//
// In the simulation, `replicas.deploy(member, code)` kills a member and starts it with that code, and
// `replicas.replica()` without a name picks any running member. A SQLite machine's version is its number of migrations.

const createTable = 'CREATE TABLE t (v)'

/**
 * A command is a number. A positive one is inserted as a row, and also emitted as a side effect. A negative one sets a
 * timer: the command -2 causes the command 2 a minute later.
 */
function apply(db: Database, v: number, { now, schedule, effect }: CommandContext<number>): void {
  if (v < 0) {
    schedule('later', now + 60_000, -v)
    return
  }

  db.prepare('INSERT INTO t (v) VALUES (?)').run(v)
  effect(v)
}

const oldCode = sqlite({ migrations: [createTable], apply })
const withMigration = (migration: string): typeof oldCode => sqlite({ migrations: [createTable, migration], apply })
const newCode = withMigration(`ALTER TABLE t ADD note DEFAULT 'new'`)

/** The members a, b and c begin with the old code. There is one run, without random crashes or partitions. */
const threeMembers = { machine: newCode, upgradeFrom: oldCode, seeds: 1, disturbances: false }
const oneMember = { ...threeMembers, members: ['a'] }

type SqliteReplicas = SimulatedReplicas<ReadonlyDatabase, number, void, unknown, number>

/** The part of a simulated cluster that does not depend on its kind of machine. The last test uses other kinds. */
interface AnyReplicas extends Pick<SqliteReplicas, 'members' | 'sleep' | 'fault'> {
  replica(member: string): Pick<ReturnType<SqliteReplicas['replica']>, 'close' | 'closed'>
}

async function rowsOf(replicas: SqliteReplicas, member: string): Promise<unknown> {
  return replicas.replica(member).read((db) => db.prepare('SELECT * FROM t').all())
}

/** Returns the rows with these values as they look after the migration. */
function migratedRows(...values: readonly number[]): object[] {
  return values.map((v) => ({ v, note: 'new' }))
}

/** Gives all members time to apply the commands, and closes them cleanly, so that none has commands to replay. */
async function closeAll(replicas: AnyReplicas): Promise<void> {
  await replicas.sleep(1000)
  for (const member of replicas.members) await replicas.replica(member).close()
}

/** Waits until a member stops by itself, and returns the reason. */
async function waitForStop(replicas: AnyReplicas, member: string): Promise<unknown> {
  const reason = await replicas.replica(member).closed
  // The simulation records such a stop as a fault, which would fail the run. Here the stop is expected.
  replicas.fault = undefined
  return reason
}

function incompatibleError(message: RegExp): object {
  return { code: 'incompatible', message: expect.stringMatching(message) }
}

test('a single member migrates, shows only the new schema, and keeps its timers and effects', async () => {
  // Side effects go to a receiver that is down until the upgrade, so the effect of command 1 stays pending.
  const receiver = { isUp: false, received: [] as number[] }
  const perform = (effect: number): void => {
    if (!receiver.isUp) throw new Error('the receiver is down')
    receiver.received.push(effect)
  }

  await simulateReplicas({ ...oneMember, perform }, async (replicas) => {
    const insertTwoInAMinute = -2
    await replicas.replica().propose(1)
    await replicas.replica().propose(insertTwoInAMinute)
    await closeAll(replicas)

    receiver.isUp = true
    replicas.deploy('a', newCode)

    // Even a local read and a subscription that begin right at startup never see version 1.
    const localVersion = replicas.replica().read((db) => db.version, { consistency: 'local' })
    const firstState = await replicas.replica().changes().next()
    expect(firstState.value.version).toBe(2)
    expect(await localVersion).toBe(2)

    // The timer and the pending effect have survived the migration.
    await replicas.sleep(61_000)
    expect(await rowsOf(replicas, 'a')).toEqual(migratedRows(1, 2))
    expect(receiver.received).toEqual([1, 2])
  })
})

test('a member that was killed with commands to replay asks for the old code, and migrates after a clean close', async () => {
  await simulateReplicas(oneMember, async (replicas) => {
    await replicas.replica().propose(1)
    await closeAll(replicas)
    replicas.start('a')
    await replicas.replica().propose(2)

    // This kills the member, so the new code finds command 2 in the log, still to be replayed.
    replicas.deploy('a', newCode)
    const reason = await waitForStop(replicas, 'a')
    expect(reason).toMatchObject(incompatibleError(/must still apply commands.*the previous code/))

    // Follow that advice: run the old code, close the member cleanly, and upgrade again.
    replicas.deploy('a', oldCode)
    expect(await rowsOf(replicas, 'a')).toEqual([{ v: 1 }, { v: 2 }])
    await closeAll(replicas)
    replicas.deploy('a', newCode)
    expect(await rowsOf(replicas, 'a')).toEqual(migratedRows(1, 2))
  })
})

test('three closed members migrate only when the last of them has the new code', async () => {
  await simulateReplicas(threeMembers, async (replicas) => {
    await replicas.replica().propose(1)
    await closeAll(replicas)

    for (const member of ['a', 'b']) replicas.deploy(member, newCode)
    await expect(rowsOf(replicas, 'a')).rejects.toThrow('its migration waits: version 2 is not deployed on c')

    replicas.deploy('c', newCode)
    for (const member of replicas.members) expect(await rowsOf(replicas, member)).toEqual(migratedRows(1))
  })
})

test.each([
  ['idle', /version 1 of the state machine still runs on b, c.*`rollout`/],
  ['busy', /must still apply commands of version 1.*`rollout`/],
])('a member that is upgraded alone stops, and the others keep serving: %s cluster', async (load, advice) => {
  await simulateReplicas(threeMembers, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.sleep(1000)
    await replicas.replica('a').close()

    replicas.deploy('a', newCode)
    const stopReason = waitForStop(replicas, 'a')
    // A negative command only sets a timer, so the rows at the end are the same in both cases.
    if (load === 'busy') await replicas.replica('b').propose(-2)
    expect(await stopReason).toMatchObject(incompatibleError(advice))

    // The cluster still accepts commands, and member a catches up once it has the old code again.
    await replicas.replica('b').propose(3)
    replicas.deploy('a', oldCode)
    expect(await rowsOf(replicas, 'a')).toEqual([{ v: 1 }, { v: 3 }])
  })
})

test.each([
  { size: 'one member', cluster: oneMember },
  { size: 'three members', cluster: threeMembers },
])('after a migration has failed, both the old code and a working migration start: $size', async ({ cluster }) => {
  // This migration fails because the table holds the value 1 twice.
  const failingCode = withMigration('CREATE UNIQUE INDEX once ON t (v)')

  await simulateReplicas(cluster, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.replica().propose(1)
    await closeAll(replicas)

    for (const member of replicas.members) replicas.deploy(member, failingCode)
    await expect(replicas.replica('a').propose(2)).rejects.toThrow(/version 2 has failed.*UNIQUE.*previous code/)

    for (const member of replicas.members) replicas.deploy(member, oldCode)
    expect(await rowsOf(replicas, 'a')).toEqual([{ v: 1 }, { v: 1 }])

    await closeAll(replicas)
    for (const member of replicas.members) replicas.deploy(member, newCode)
    expect(await rowsOf(replicas, 'a')).toEqual(migratedRows(1, 1))
  })
})

// The other kinds of machine have no list of migrations, so their new code does not know how to read and convert an
// earlier state. Both of these machines count their commands, and return the count.
type CounterAtVersion = (version: number) => StorageMachine<unknown, number, number>

const collectionsCounter: CounterAtVersion = (version) =>
  collections(
    { t: table<number, number>() },
    ({ t }) => {
      // Add one row for each command.
      t.set(t.size, 0)
      return t.size
    },
    { version },
  )

const versionedCounter: CounterAtVersion = (version) =>
  versioned({ version, initial: () => 0, apply: (count: number) => count + 1 })

test.each<[string, CounterAtVersion]>([
  ['collections', collectionsCounter],
  ['versioned', versionedCounter],
])('a new version of a `%s` machine stops without `previous`, and leaves the state intact', async (_, counterAt) => {
  const options = { ...oneMember, machine: counterAt(1), upgradeFrom: counterAt(1) }

  await simulateReplicas(options, async (replicas) => {
    await replicas.replica().propose(0)
    await closeAll(replicas)

    replicas.deploy('a', counterAt(2))
    const reason = await waitForStop(replicas, 'a')
    expect(reason).toMatchObject(incompatibleError(/snapshot or commands of version 1.*`previous`/))

    // Back at version 1, the counter still includes the first command.
    replicas.deploy('a', options.machine)
    expect(await replicas.replica().propose(0)).toBe(2)
  })
})
