import { expect, test } from 'vitest'
import {
  calm,
  definition,
  engines,
  expectAfterHealing,
  v0,
  v1,
  type Log,
} from '../../../../test/fixtures/replicate/item-versions.ts'
import { versioned } from '../../../machine/plain/versioned.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// A migration that throws is reported, and changes nothing.
//
// `v0` keeps a list of its commands, and `v1` migrates that list to the field `migrated`. Each replies with its name.
// `replicas.deploy(member, code)` kills a member and starts it with that code. `upgrade()` deploys the option `machine`
// on all members, and waits until the cluster has switched to its version. `calm` means one run without random faults.
// `expectAfterHealing` brings all members up, and checks the version and the state of each.

/** Counts the attempts of `brokenV1` to migrate. */
let failedMigrations = 0
/** The same `definition` as `v1`, but with a migration that throws. */
const brokenV1 = versioned({
  ...definition,
  previous: v0,
  migrate: (): Log => {
    failedMigrations++
    throw new RangeError('no such column')
  },
})

test('events tell of the members that hold up a switch, of a failed migration, and of the switch', async () => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    const nextEvent = async (type: string): Promise<unknown> => {
      await replicas.sleep(1500)
      for await (const event of replicas.replica('a').events({ all: true })) if (event.type === type) return event
      return undefined
    }

    await replicas.replica().propose(1)
    await replicas.sleep(500)
    for (const member of ['a', 'b']) replicas.deploy(member, brokenV1)
    expect(await nextEvent('switch-blocked')).toMatchObject({ version: 1, members: ['c'] })

    replicas.deploy('c', brokenV1)
    expect(await nextEvent('migration-failed')).toMatchObject({ version: 1, reason: 'no such column' })

    await replicas.upgrade()
    expect(await nextEvent('version')).toEqual({ type: 'version', version: 1 })
  })
})

test.each(engines)('a migration that throws changes nothing, even when a fix replays it: $engine', async (setting) => {
  await simulateReplicas({ machine: brokenV1, upgradeFrom: v0, ...setting, ...calm }, async (replicas) => {
    await replicas.replica().propose(1)

    // The migration fails, and is not tried again.
    await expect(replicas.upgrade()).rejects.toThrow(/migration to version 1 has failed.*\nRangeError: no such column/)
    await replicas.sleep(3000)
    const migrationsSoFar = failedMigrations
    await replicas.sleep(3000)
    expect(failedMigrations).toBe(migrationsSoFar)
    expect(await replicas.replica().propose(2)).toBe('v0')
    const commandsSoFar = replicas.replica().metrics().commands

    // The old code can run again, and one member with the fix does not start another attempt.
    replicas.deploy('a', v0)
    await expectAfterHealing(replicas, { version: 0, state: [1, 2] })
    replicas.deploy('a', v1)
    await replicas.sleep(3000)
    await expectAfterHealing(replicas, { version: 0, state: [1, 2] })
    // Nor has the log filled up with commands in that time.
    expect(replicas.replica().metrics().commands).toBeLessThanOrEqual(commandsSoFar + 1)

    // Once all members have the fix, the migration succeeds.
    for (const member of replicas.members) replicas.deploy(member, v1)
    await replicas.sleep(5000)
    await expectAfterHealing(replicas, { version: 1, state: { migrated: [1, 2] } })
  })
})
