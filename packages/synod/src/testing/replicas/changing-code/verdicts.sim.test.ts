import { expect, test } from 'vitest'
import {
  distinctBalances,
  lenient,
  raft,
  simulateDeployments,
  strict,
  strictWithOtherSource,
  waitForStop,
} from '../../../../test/fixtures/replicate/changing-code.ts'
import { runsWithFaults } from '../../../../test/fixtures/replicate/runs-with-faults.ts'

// When `apply` throws, the members vote on that command. The majority's decision is the _verdict_. These tests check
// that a member whose own outcome contradicts it stops, and that no member stops without need.
//
// The machine is an account of 100, and a command is a withdrawal. `lenient` allows 30. `strict` rejects it, and so
// does `strictWithOtherSource`, which a member can also recognize as changed code by its source text.
// `deploy(code, ...members)` kills members and restarts them with that code. `distinctBalances` returns the set of all
// members' balances. After a first withdrawal of 1, a balance is 69 if the 30 was applied, and 99 if it was rejected.

test('a member that applies what the majority rejects stops, and follows the majority after a restart', async () => {
  await simulateDeployments(strict, raft, async (replicas, deploy) => {
    await replicas.replica().propose(1)

    // Only c allows the withdrawal of 30. It responds to its caller before it learns the verdict.
    deploy(lenient, 'c')
    const stopMessage = waitForStop(replicas, 'c')
    expect(await replicas.replica('c').propose(30)).toBe(69)
    expect(await stopMessage).toContain('this member applied command 2, but a majority rejected it')

    // Restart c with the same code. It now knows the verdict, and does not apply the withdrawal again.
    deploy(lenient, 'c')
    expect(await distinctBalances(replicas)).toEqual(new Set([99]))
  })
})

test('a member that throws alone stops, and its caller does not hear Rejected', async () => {
  await simulateDeployments(lenient, raft, async (replicas, deploy) => {
    await replicas.replica().propose(1)

    // Only c rejects the withdrawal of 30. The others apply it, so the caller must not be told that it was rejected.
    deploy(strict, 'c')
    const stopMessage = waitForStop(replicas, 'c')
    await expect(replicas.replica('c').propose(30)).rejects.toMatchObject({ name: 'Unknown' })
    expect(await stopMessage).toContain('this member rejected command 2, but the other members applied it')

    deploy(lenient, 'c')
    expect(await distinctBalances(replicas)).toEqual(new Set([69]))
  })
})

test('a member with changed code follows the verdict on a command that it had not applied yet', async () => {
  await simulateDeployments(strict, raft, async (replicas, deploy) => {
    await replicas.replica().propose(1)

    // Restart c with other code while the cluster is rejecting a withdrawal. The delay grows with each round, so that
    // in some rounds c has the command in its log, but has not applied it yet.
    for (let round = 0; round < 8; round++) {
      // Wait until c is working again after the previous round.
      await replicas.replica('c').propose(0)

      const outcome = replicas.replica('a').propose(30).catch(String)
      await replicas.sleep(5 * round)
      // Both versions reject 30. Alternating between them makes every restart a change of code.
      deploy(round % 2 === 0 ? strictWithOtherSource : strict, 'c')
      expect(await outcome).toBe('Rejected: over the limit')
    }

    expect(await distinctBalances(replicas)).toEqual(new Set([99]))
  })
})

test.each(Object.values(runsWithFaults))(
  'with unchanged code, rejections stop no member under faults: $engine',
  async (setting) => {
    await simulateDeployments(strict, { ...setting, disturbances: true }, async (replicas) => {
      let certainlyWithdrawn = 0
      let possiblyWithdrawn = 0

      for (let i = 0; i < 12; i++) {
        // At random, withdraw either 1, which is allowed, or 30, which is always rejected.
        const amount = replicas.choose(2) === 0 ? 1 : 30
        const balanceOrErrorName = await replicas
          .replica()
          .propose(amount)
          .catch((error: Error) => error.name)

        if (typeof balanceOrErrorName === 'number') certainlyWithdrawn += amount
        else if (balanceOrErrorName === 'Unknown' && amount === 1) possiblyWithdrawn += amount
      }

      // If any member had stopped by itself, the simulation would fail the run.
      await replicas.heal()
      const balances = await distinctBalances(replicas)
      expect(balances.size).toBe(1)

      const [balance = NaN] = balances
      const withdrawn = 100 - balance
      expect(withdrawn).toBeGreaterThanOrEqual(certainlyWithdrawn)
      expect(withdrawn).toBeLessThanOrEqual(certainlyWithdrawn + possiblyWithdrawn)
    })
  },
)
