import { expect, test } from 'vitest'
import {
  closeAll,
  incompatibleError,
  migratedRows,
  newCode,
  oldCode,
  oneMember,
  rowsOf,
  threeMembers,
  withMigration,
} from '../../../../test/fixtures/replicate/appended-migration.ts'
import { expectedStop } from '../../../../test/fixtures/replicate/expected-stop.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// Without the options `previous` (the old code) and `rollout` (when to switch), a migration works only after all
// members have been closed cleanly, as by `closeAll`. In any other situation, and if the migration fails, the new code
// must stop with advice, and the old code must still work.
//
// The members begin with `oldCode`, a SQLite machine that inserts each command as a row. `newCode` appends a migration
// that adds a column. `replicas.deploy(member, code)` kills a member and starts it with that code.

test('a member that was killed with commands to replay asks for the old code, and migrates after a clean close', async () => {
  await simulateReplicas(oneMember, async (replicas) => {
    await replicas.replica().propose(1)
    await closeAll(replicas)
    replicas.start('a')
    await replicas.replica().propose(2)

    // This kills the member, so the new code finds command 2 in the log, still to be replayed.
    replicas.deploy('a', newCode)
    const reason = await expectedStop(replicas, 'a')
    expect(reason).toMatchObject(incompatibleError(/must still apply commands.*the previous code/))

    // Follow that advice: run the old code, close the member cleanly, and upgrade again.
    replicas.deploy('a', oldCode)
    expect(await rowsOf(replicas, 'a')).toEqual([{ v: 1 }, { v: 2 }])
    await closeAll(replicas)
    replicas.deploy('a', newCode)
    expect(await rowsOf(replicas, 'a')).toEqual(migratedRows(1, 2))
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
    const stopReason = expectedStop(replicas, 'a')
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
