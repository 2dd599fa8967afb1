import { expect, test } from 'vitest'
import {
  calm,
  diaryV1,
  entriesOf,
  eventually,
  hour,
  minute,
  retryUntilOutcome,
  settings,
  settingsWithTimers,
} from '../../../../test/fixtures/replicate/timer-machines.ts'
import { present } from '../../../core/index.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// A command that is repeated with the same _key_ takes effect only once, until the key expires after `keyRetention`.
//
// `diaryV1` counts how often each name was written. `replicas.replica()` is a random member, and `heal()` ends the
// random faults.
//
// A member reads the simulation's `options` each time that it starts. So a test reconfigures a member by assigning to
// `options.keyRetention`, and then restarting that member.

test.each(settings)('the longest retention among the members applies to stored keys: $engine', async (setting) => {
  const options = { machine: diaryV1, ...setting, seeds: 1, keyRetention: hour }
  await simulateReplicas(options, async (replicas) => {
    // Always uses the same key, so the count stays at `{ k: 1 }` for as long as the cluster remembers that key.
    const writeAndRead = async (): Promise<object> => {
      await replicas.replica().commands.write('k', { key: 'k' })
      return replicas.replica().read(entriesOf)
    }
    await retryUntilOutcome(replicas, writeAndRead)

    // Ten minutes pass, and the retention is cut from an hour to five minutes. A member gets the new setting at its
    // next start, so end the random restarts first. The key holds for as long as one member has the old setting.
    await replicas.heal()
    for (const member of replicas.members) replicas.skewClock(member, 10 * minute)
    options.keyRetention = 5 * minute
    for (const member of replicas.members) {
      expect(await retryUntilOutcome(replicas, writeAndRead)).toEqual({ k: 1 })
      replicas.crash(member)
      replicas.start(member)
      await replicas.sleep(1500)
    }

    // Now the key has expired, so the command is applied again, and its key is stored anew.
    await eventually(replicas, writeAndRead, { k: 2 })
    expect(await retryUntilOutcome(replicas, writeAndRead)).toEqual({ k: 2 })
  })
})

test.each(settingsWithTimers)(
  'a key is applied once while random restarts change the retention: $engine',
  async ({ engine }) => {
    const options = { machine: diaryV1, engine, seeds: 1, keyRetention: hour }
    await simulateReplicas(options, async (replicas) => {
      // Each member restarts twice, and each key is used twice.
      for (let round = 0; round < 6; round++) {
        // The member that restarts gets a retention of 10 to 50 minutes, which is far longer than the test.
        options.keyRetention = 10 * minute * (1 + replicas.choose(5))
        const member = present(replicas.members[round % 3], 'there are three members')
        replicas.crash(member)
        replicas.start(member)

        const name = `k${round % 3}`
        await retryUntilOutcome(replicas, async () => replicas.replica().commands.write(name, { key: name }))
      }

      await replicas.heal()
      expect(await replicas.replica().read(entriesOf)).toEqual({ k0: 1, k1: 1, k2: 1 })
    })
  },
)

test('a machine without a version keeps a key for `keyRetention`', async () => {
  const counter = { initial: () => 0, apply: (sum: number, add: number) => sum + add }
  await simulateReplicas({ ...calm, machine: counter, members: ['a'], keyRetention: 1000 }, async (replicas) => {
    const add = async (key: string) => replicas.replica().propose(1, { key })
    expect(await add('k')).toBe(1)
    expect(await add('k'), 'the repetition').toBe(1)

    await replicas.sleep(1000)
    expect(await add('k')).toBe(2)
  })
})
