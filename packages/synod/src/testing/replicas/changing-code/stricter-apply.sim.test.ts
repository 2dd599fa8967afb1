import { expect, test } from 'vitest'
import {
  allEngines,
  distinctBalances,
  lenient,
  restartWhenOverruled,
  simulateDeployments,
  singleMember,
  strict,
  strictWithOtherSource,
  waitForStop,
} from '../../../../test/fixtures/replicate/changing-code.ts'

// The log stores commands, and not their outcomes. These tests check that an acknowledged command is not lost when it
// is replayed by an `apply` that treats it differently: the member stops, and the previous code can run again.
//
// The machine is an account of 100, and a command is a withdrawal. `lenient` allows 30. `strict` rejects it, and so
// does `strictWithOtherSource`, which a member can also recognize as changed code by its source text.
// `deploy(code, ...members)` kills and restarts members, whereas `crash` cuts a member's power. When `apply` throws,
// the members vote on the command, and the majority's decision is the _verdict_.

test('a member stops if an acknowledged command throws on replay, and the previous version runs again', async () => {
  await simulateDeployments(lenient, singleMember, async (replicas, deploy) => {
    await replicas.replica().propose(30)

    deploy(strict, 'a')
    expect(await waitForStop(replicas, 'a')).toContain(
      'command 1 was applied before this restart, but now `apply` throws RangeError "over the limit"',
    )

    deploy(lenient, 'a')
    expect(await replicas.replica().read()).toBe(70)
  })
})

test.each([...allEngines, singleMember])(
  'an acknowledged command survives a power loss and a stricter `apply`: %j',
  async (setting) => {
    await simulateDeployments(lenient, setting, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await replicas.sleep(2000)
      await replicas.replica().propose(30)

      // The power loss may erase the members' records that they have applied the withdrawal of 30, which is command 2.
      // The new code must not reject that command, so a member stops instead.
      for (const member of replicas.members) replicas.crash(member)
      deploy(strictWithOtherSource, ...replicas.members)
      const firstStopMessage = await Promise.race(replicas.members.map(async (member) => waitForStop(replicas, member)))
      expect(firstStopMessage).toMatch(/command 2, which was in flight|command 2 was applied before/)

      // Go back to the old code. A member that lacked command 2 at the power loss has meanwhile received and rejected
      // it. Such a member stops when it learns the verdict, and `restartWhenOverruled` then restarts it. That cannot
      // help a member that has saved its wrong state in a snapshot: it needs a repair, and is left out below.
      deploy(lenient, ...replicas.members)
      const needingRepair = restartWhenOverruled(replicas, replicas.members)
      await replicas.sleep(2000)

      const intactMembers = replicas.members.filter((member) => !needingRepair.has(member))
      expect(intactMembers.length).toBeGreaterThan(replicas.members.length / 2)
      expect(await distinctBalances(replicas, intactMembers)).toEqual(new Set([100 - 1 - 30]))
    })
  },
)

test('a member that is closed while it waits for a verdict stops, and loses nothing', async () => {
  await simulateDeployments(lenient, singleMember, async (replicas, deploy) => {
    await replicas.replica().propose(1)
    await replicas.sleep(2000)
    for (const amount of [0, 30]) await replicas.replica().propose(amount)

    // After the power loss, the new code replays the withdrawals of 1 and 0. It throws at the withdrawal of 30, which
    // the old code may have applied, so the member waits for a verdict.
    replicas.crash('a')
    deploy(strictWithOtherSource, 'a')
    await replicas.sleep(2000)
    expect(replicas.replica().metrics().commands).toBe(2)

    // The member is in the middle of a log entry, so it cannot save its state. It must still close without an error.
    await replicas.replica().close()
    expect(await replicas.replica().closed).toBeUndefined()

    deploy(lenient, 'a')
    expect(await distinctBalances(replicas)).toEqual(new Set([100 - 1 - 30]))
  })
})

test('a member stops if a replay leads to another state', async () => {
  await simulateDeployments(lenient, singleMember, async (replicas, deploy) => {
    // From time to time, the member writes a checksum of its state to the log. The pauses leave time for that.
    for (const amount of [0, 0, 1, 1, 1, 1, 1, 1, 1]) {
      await replicas.replica().propose(amount)
      await replicas.sleep(60)
    }

    // This code rejects nothing, so only those checksums can show that it computes other balances.
    const withdrawsTwice: typeof lenient = { ...lenient, apply: (balance, amount) => balance - 2 * amount }
    deploy(withdrawsTwice, 'a')
    expect(await waitForStop(replicas, 'a')).toContain('treats the commands in the log as its previous version did')
  })
})
