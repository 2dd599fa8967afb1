import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../../core/index.ts'
import { reply } from '../../machine/index.ts'
import { versioned } from '../../machine/versioned.ts'
import { simulateReplicas } from './simulate-replicas.ts'
import type { SimulatedReplicas } from './simulated-replicas.ts'

// Goal: all members switch versions at one log index, only once all voters can, and a migration that throws changes
// nothing. Method: each version records the commands in its own way, so the state shows which version applied each one.
//
// `replicas.deploy(member, code)` kills a member and starts it with that code, by default the option `machine`.
// `upgrade()` deploys `machine` on all members, and waits for the switch. `heal()` ends all faults, starts every member
// and lets it catch up. `replica()` without a name picks any member.

const raft = { engine: 'raft', seeds: 8 } as const
const pbft = { engine: 'pbft', members: ['a', 'b', 'c', 'd'], seeds: 1 } as const
const engines = [raft, { engine: 'multi-paxos', seeds: 3 } as const, pbft]
/** One run without random crashes and partitions. */
const calm = { disturbances: false, seeds: 1 }

// A command is a number, called an item. Each version stores the item, and replies with its own name.
const v0 = {
  initial: (): readonly number[] => [],
  apply: (items: readonly number[], item: number) => reply([...items, item], 'v0'),
}

/** The state of version 1: the items that version 0 has stored, and the later ones with a time and a random number. */
interface Log {
  readonly migrated: readonly number[]
  readonly added: readonly { readonly item: number; readonly at: number; readonly drawn: number }[]
}

const definition = {
  version: 1,
  initial: (): Log => ({ migrated: [], added: [] }),
  migrate: (items: readonly number[]): Log => ({ migrated: items, added: [] }),
  apply: (log: Log, item: number, { now, random }: { now: number; random: () => number }) =>
    reply({ ...log, added: [...log.added, { item, at: now, drawn: random() }] }, 'v1'),
}
const v1 = versioned({ ...definition, previous: v0 })
const onlyV1 = versioned(definition)
let failedMigrations = 0
const brokenV1 = versioned({
  ...definition,
  previous: v0,
  migrate: (): Log => {
    failedMigrations++
    throw new RangeError('no such column')
  },
})

type Replicas = SimulatedReplicas<Log | readonly number[], number, string>

/** Waits until a member stops, and returns why. The simulation continues. */
async function stopOf(replicas: Replicas, member: string): Promise<unknown> {
  const reason = await replicas.replica(member).closed
  // The simulation records such a stop as a fault, which would fail the run.
  replicas.fault = undefined
  return reason
}

async function expectEverywhere(replicas: Replicas, version: number, state: unknown): Promise<void> {
  await replicas.heal()
  for (const member of replicas.members) {
    expect(await replicas.replica(member).read()).toMatchObject(state as object)
    expect(replicas.replica(member).version).toBe(version)
  }
}

test.each(engines)(
  'a rolling upgrade under faults applies each command once, by one version: $engine',
  async (setting) => {
    await simulateReplicas({ machine: v1, upgradeFrom: v0, ...setting }, async (replicas) => {
      const results = new Map<number, string>()
      // A client keeps proposing during the upgrade, and sends five more items after it.
      let isUpgraded = false
      let last = Infinity
      const client = async (): Promise<void> => {
        for (let item = 0; item <= last; item++) {
          try {
            results.set(item, await replicas.replica().propose(item))
          } catch (error) {
            if (error instanceof Rejected) results.set(item, 'rejected')
            else if (!(error instanceof Unknown)) throw error
          }
          if (last === Infinity && isUpgraded) last = item + 5
          await replicas.sleep(replicas.choose(100))
        }
      }

      await Promise.all([client(), replicas.upgrade().then(() => (isUpgraded = true))])
      await replicas.heal()

      // Each item is in the state at most once, and was applied by the version that its result names.
      const log = (await replicas.replica().read()) as Log
      const added = log.added.map(({ item }) => item)
      expect(new Set([...log.migrated, ...added]).size).toBe(log.migrated.length + added.length)
      const appliedBy = (item: number): string => {
        if (log.migrated.includes(item)) return 'v0'
        return added.includes(item) ? 'v1' : 'rejected'
      }
      for (const [item, result] of results) expect(appliedBy(item)).toBe(result)

      // Time never goes back, and no random number repeats.
      const times = log.added.map(({ at }) => at)
      expect(times).toEqual(times.toSorted((a, b) => a - b))
      expect(new Set(log.added.map(({ drawn }) => drawn)).size).toBe(added.length)
      await expectEverywhere(replicas, 1, log)
    })
  },
)

test('the cluster runs the old version while one voter lacks the new one, even if that voter is down', async () => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.sleep(500)

    for (const member of ['a', 'b']) replicas.deploy(member)
    await replicas.sleep(1500)
    replicas.crash('c')
    await replicas.sleep(1500)
    expect(await replicas.replica('a').propose(2)).toBe('v0')

    // Until the switch, the deployment can be rolled back.
    replicas.deploy('a', v0)
    await expectEverywhere(replicas, 0, [1, 2])
  })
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

// Members take a snapshot every 40 entries. So the old code meets the switch in the log, or after 45 commands in a
// snapshot.
test.each([0, 45])('a member that is too old stops, and runs again with new code: %i commands', async (commands) => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.upgrade()
    for (let i = 0; i < commands; i++) await replicas.replica().propose(i)

    replicas.deploy('c', v0)
    expect(await stopOf(replicas, 'c')).toMatchObject({
      code: 'incompatible',
      message: expect.stringContaining(
        'switched to version 1 of the state machine, but this code supports only version 0',
      ),
    })

    replicas.deploy('c')
    await expectEverywhere(replicas, 1, { migrated: [1] })
  })
})

test('a member without `previous` stops at commands of the old version', async () => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica('c').propose(1)

    replicas.deploy('c', onlyV1)
    expect(await stopOf(replicas, 'c')).toMatchObject({ message: expect.stringContaining('as `previous`') })
  })
})

test('`previous` can be removed once a member has run past the switch', async () => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.sleep(500)

    // c gets the new code, but is down when the cluster switches.
    for (const member of ['c', 'b']) replicas.deploy(member)
    await replicas.sleep(1500)
    replicas.crash('c')
    replicas.deploy('a')
    await replicas.sleep(3000)

    // Each member can drop `previous` once it has applied the switch.
    for (const member of ['a', 'b']) replicas.deploy(member, onlyV1)
    await expectEverywhere(replicas, 1, { migrated: [1] })
    await replicas.sleep(1000)
    replicas.deploy('c', onlyV1)
    await expectEverywhere(replicas, 1, { migrated: [1] })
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
    await expectEverywhere(replicas, 0, [1, 2])
    replicas.deploy('a', v1)
    await replicas.sleep(3000)
    await expectEverywhere(replicas, 0, [1, 2])
    // Nor has the log filled up with commands in that time.
    expect(replicas.replica().metrics().commands).toBeLessThanOrEqual(commandsSoFar + 1)

    // Once all members have the fix, the migration succeeds.
    for (const member of replicas.members) replicas.deploy(member, v1)
    await replicas.sleep(5000)
    await expectEverywhere(replicas, 1, { migrated: [1, 2] })
  })
})

test.each([...engines, { members: ['a'] }])('a new cluster starts at the newest version: %j', async (setting) => {
  for (const machine of [v1, onlyV1])
    await simulateReplicas({ machine, ...setting, ...calm }, async (replicas) => {
      expect(await replicas.replica('a').read()).toEqual(definition.initial())
      expect(await replicas.replica('a').propose(1)).toBe('v1')
      await expectEverywhere(replicas, 1, { added: [{ item: 1 }] })
    })
})

test('versions can be skipped, and each migration runs', async () => {
  const v2 = versioned({
    version: 2,
    previous: v1,
    initial: () => 0,
    migrate: (log) => ('migrated' in log ? log.migrated.length : -1),
    apply: (count, item: number) => count + item,
  })

  await simulateReplicas({ machine: v2, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica().propose(7)
    await replicas.upgrade()
    // The two migrations have turned [7] into its number of items, 1.
    expect(await replicas.replica().propose(7)).toBe(8)
  })
})
