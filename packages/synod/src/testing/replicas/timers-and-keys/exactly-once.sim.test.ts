import { expect, test } from 'vitest'
import { runsWithFaults } from '../../../../test/fixtures/replicate/runs-with-faults.ts'
import { jobMachine, retryUntilOutcome } from '../../../../test/fixtures/replicate/timer-machines.ts'
import { Unknown } from '../../../core/index.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// Despite crashes, partitions and snapshots, each command is applied once, each timer fires once, and a subscriber sees
// each event once.
//
// In `jobMachine`, the command `add` emits "added <id>". With a delay, it also schedules a timer that emits "ran <id>".
// Its outcome contains the time, so a second execution would have a different one. `replicas.replica()` is a random
// member, and `heal()` ends the random faults. `retryUntilOutcome` repeats a call after each transient failure.

const ids = Array.from({ length: 12 }, (_, id) => id)

/** The events of all jobs. The machine rejects an ID that ends in 7, and then emits nothing. */
function expectedEvents(hasTimers: boolean): string[] {
  return ids.filter((id) => id % 10 !== 7).flatMap((id) => (hasTimers ? [`added ${id}`, `ran ${id}`] : `added ${id}`))
}

/** The options by which the cluster recognizes a repeated call: a key, or for every third job a sequence number. */
function deduplicationOptions(id: number) {
  // `lowest` is the oldest call that the client still waits for, and `since` is the number of commands that the cluster
  // had applied before this call, as far as the client knows. Both stay at 0 here.
  return id % 3 === 1 ? { client: { id: 'c', sequence: id, lowest: 0, since: 0 } } : { key: `key ${id}` }
}

test.each(Object.values(runsWithFaults))(
  'each command, timer and event happens once despite faults: $engine',
  async (setting) => {
    await simulateReplicas({ machine: jobMachine, ...setting }, async (replicas) => {
      // PBFT does not support timers.
      const hasTimers = setting.engine !== 'pbft'
      const expected = expectedEvents(hasTimers)
      const retried = async <Result>(call: () => Promise<Result>): Promise<Result> => retryUntilOutcome(replicas, call)

      // The subscriber collects the events in `seen`. After every sixth event, it reconnects to a random member, and
      // resumes after the last event's `position`. Positions are strings that sort in the order of the events.
      const startPosition = await retried(async () => replicas.replica().read((_, { position }) => position))
      const seen: { position: string; event: string }[] = []
      const listen = async (): Promise<void> => {
        const after = seen.at(-1)?.position ?? startPosition
        for await (const item of replicas.replica().subscribe({ after })) {
          seen.push(item)
          if (seen.length % 6 === 0) break
        }
      }
      const follow = async (): Promise<void> => {
        while (seen.length < expected.length) await retried(listen)
      }

      // With PBFT, a member cannot verify that an outcome from a snapshot belongs to the client's command. Such a call
      // is left out of the comparison below.
      const unverified = Symbol('unverified')
      const tolerateUnverified = (error: unknown): symbol => {
        if (setting.engine === 'pbft' && error instanceof Unknown && error.detail.code === 'forgotten')
          return unverified
        throw error
      }

      // The writer adds each job twice at once. Both calls must get the same result, or the same error text.
      const addTwice = async (id: number): Promise<void> => {
        await replicas.sleep(100 * id)
        const job = hasTimers ? { id, delay: replicas.choose(1500) } : { id }
        const options = deduplicationOptions(id)
        const propose = async () => replicas.replica().propose(['add', job], options).catch(tolerateUnverified)
        const add = async () => retried(propose).catch(String)
        const outcomes = await Promise.all([add(), add()])
        const distinctOutcomes = new Set(outcomes.filter((outcome) => outcome !== unverified))
        expect(distinctOutcomes.size).toBeLessThanOrEqual(1)
      }

      await Promise.all([follow(), ...ids.map(addTwice)])
      await replicas.heal()
      await replicas.sleep(300)

      // The subscriber has seen each event once, in the order of the positions, and up to the last one.
      expect(seen.map(({ event }) => event).toSorted()).toEqual(expected.toSorted())
      expect(seen.toSorted((a, b) => (a.position < b.position ? -1 : 1))).toEqual(seen)
      expect(await replicas.replica().read((_, { position }) => position)).toBe(seen.at(-1)?.position)
    })
  },
)
