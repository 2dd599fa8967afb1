import { expect, test } from 'vitest'
import {
  closeAll,
  migratedRows,
  newCode,
  oneMember,
  rowsOf,
  threeMembers,
} from '../../../../test/fixtures/replicate/appended-migration.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// Tests the simple way to upgrade a SQLite machine: close all members, append a migration to the list, and start the
// members again. A SQLite machine's version is its number of migrations.
//
// The members begin with `oldCode`, and `newCode` adds a column. A command inserts its number as a row and emits it as
// an effect, and the command -2 schedules the command 2 for a minute later. `replicas.deploy(member, code)` kills a
// member and starts it with that code. `closeAll` closes the members cleanly, so that they have nothing to replay.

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
