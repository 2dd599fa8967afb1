import { expect, test } from 'vitest'
import {
  commonCommands,
  diary,
  diaryV1,
  entriesOf,
  eventually,
  hour,
  retryUntilOutcome,
  settingsWithTimers,
  write,
} from '../../../../test/fixtures/replicate/timer-machines.ts'
import { collections } from '../../../api/index.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// A timer whose command fails or is missing is kept, and runs once when it can.
//
// The machine is a diary, which counts how often each name was written. `plan` schedules a command for a name. The
// command `fragile` fails until "fixed" has been written, and the command `old` exists only in some versions.
// `replicas.replica()` is a random member, `heal()` ends the faults, and `deploy` restarts a member with other code.
//
// Faults can make any call fail. `retryUntilOutcome` repeats a call until it gets through, and an idempotency `key`
// keeps it from being applied twice. `eventually(replicas, read, expected)` reads until it gets the expected value.

/** Version 2, which has dropped the command `old`. */
const withoutOld = collections(diary, { execution: 'all', version: 2, previous: diaryV1, commands: commonCommands })
/** A corrected version 2. */
const withOldAgain = collections(diary, {
  execution: 'all',
  version: 2,
  previous: diaryV1,
  commands: { ...commonCommands, old: write },
})

test.each(settingsWithTimers)(
  'failed timers are kept, and run once when retried despite faults: $engine',
  async ({ engine }) => {
    await simulateReplicas({ machine: diaryV1, engine, seeds: 1 }, async (replicas) => {
      const failures = async () => (await replicas.replica().failedTimers()).map(({ name }) => name).toSorted()

      // Four timers, named p to s, all fail.
      for (const name of 'pqrs') {
        const plan = { name, command: 'fragile', delay: replicas.choose(500) }
        await retryUntilOutcome(replicas, async () => replicas.replica().commands.plan(plan, { key: name }))
      }
      await eventually(replicas, failures, ['p', 'q', 'r', 's'])

      // This retry fails again.
      await retryUntilOutcome(replicas, async () => replicas.replica().retryTimers(['p']))
      await eventually(replicas, failures, ['p', 'q', 'r', 's'])

      // Drop q, remove the cause of the failures, and retry all but s, twice at once.
      await retryUntilOutcome(replicas, async () => replicas.replica().dropTimers(['q']))
      await retryUntilOutcome(replicas, async () => replicas.replica().commands.write('fixed', { key: 'fix' }))
      const retry = async () => retryUntilOutcome(replicas, async () => replicas.replica().retryTimers(['p', 'q', 'r']))
      await Promise.all([retry(), retry()])

      // Only p and r have run, and each only once.
      await eventually(replicas, async () => replicas.replica().read(entriesOf), { fixed: 1, p: 1, r: 1 })
      await replicas.heal()
      for (const member of replicas.members)
        expect(await replicas.replica(member).failedTimers()).toMatchObject([
          { name: 's', state: 'failed', command: ['fragile', 's'], error: 'Error: s is too early' },
        ])
    })
  },
)

test.each([false, true])(
  'a timer waits until all members have its command again (faults: %s)',
  async (disturbances) => {
    await simulateReplicas({ machine: withoutOld, upgradeFrom: diaryV1, seeds: 1, disturbances }, async (replicas) => {
      const entries = async () => replicas.replica().read(entriesOf)
      const states = async () => (await replicas.replica().failedTimers()).map(({ name, state }) => `${name} ${state}`)
      const plan = async (name: string, command: string, delay: number) =>
        retryUntilOutcome(replicas, async () =>
          replicas.replica().propose(['plan', { name, command, delay }], { key: name }),
        )

      // The cluster starts with version 1, and two timers are due in an hour. The upgrade to `withoutOld` removes the
      // first one's command, so that timer is listed as `waiting`.
      await plan('first', 'old', hour)
      await plan('later', 'write', hour + 1)

      await replicas.upgrade()
      await eventually(replicas, states, ['first waiting'])

      // Move all clocks well past that hour. The waiting timer does not hold up the later one.
      for (const member of replicas.members) replicas.skewClock(member, hour + 400_000)
      await eventually(replicas, entries, { later: 1 })

      // Only the leader gets the command back. It must not fire the timer, because the others could not run it. The
      // deployment restarts the leader, so in the run without faults, the test makes it the leader again.
      const leader = replicas.members.find((member) => replicas.replica(member).leads) ?? 'a'
      const others = replicas.members.filter((member) => member !== leader)
      replicas.deploy(leader, withOldAgain)
      await replicas.sleep(2000)
      if (!disturbances) {
        const newLeader = others.map((member) => replicas.replica(member)).find(({ leads }) => leads)
        await newLeader?.transferLeadership(leader)
      }
      await replicas.sleep(1000)
      expect(await retryUntilOutcome(replicas, states)).toEqual(['first waiting'])

      for (const member of others) replicas.deploy(member, withOldAgain)
      await eventually(replicas, entries, { first: 1, later: 1 })
    })
  },
)
