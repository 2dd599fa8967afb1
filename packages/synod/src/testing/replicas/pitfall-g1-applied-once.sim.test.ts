import { expect, test } from 'vitest'
import { runsWithFaults } from '../../../test/fixtures/replicate/runs-with-faults.ts'
import { Rejected, Unknown } from '../../core/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: pitfall G1. A command is applied once, however often it is retried across crashes, partitions and snapshots,
// and its proposer gets that result. Method: clients append unique numbers to a list in simulated clusters. `propose`
// retries commands that get no response, so a command that was applied twice would be in the list twice.

const machine = {
  initial: (): readonly number[] => [],
  apply: (list: readonly number[], item: number) => [...list, item],
}

const { raft, multiPaxos, pbft } = runsWithFaults
const runs = [raft, { ...raft, seed: 2 }, multiPaxos, pbft]

test.each(runs)('over $engine, a command is applied exactly once, with seed $seed', async (setting) => {
  await simulateReplicas({ machine, ...setting }, async (replicas) => {
    const results = new Map<number, readonly number[]>()
    const rejected: number[] = []

    /** Appends 15 numbers from `first` on. A number whose outcome is unknown may or may not end up in the list. */
    const client = async (first: number): Promise<void> => {
      for (let item = first; item < first + 15; item++) {
        try {
          results.set(item, await replicas.replica().propose(item))
        } catch (error) {
          if (error instanceof Rejected) rejected.push(item)
          else if (!(error instanceof Unknown)) throw error
        }
        await replicas.sleep(replicas.choose(40))
      }
    }

    await Promise.all([client(100), client(200), client(300)])
    await replicas.heal()
    const list = await replicas.replica().read()

    expect(results.size, 'the acknowledged commands').toBeGreaterThan(0)
    // No number is there twice, every acknowledged one is there, and no rejected one is.
    expect(new Set(list).size).toBe(list.length)
    expect(list).toEqual(expect.arrayContaining([...results.keys()]))
    expect(rejected.filter((item) => list.includes(item))).toEqual([])
    // Each result is the list as it was just after that command.
    for (const [item, result] of results) expect(result).toEqual(list.slice(0, list.indexOf(item) + 1))
  })
})
