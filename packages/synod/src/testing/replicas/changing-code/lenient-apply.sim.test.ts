import { expect, test } from 'vitest'
import {
  allEngines,
  distinctBalances,
  lenient,
  restartWhenOverruled,
  simulateDeployments,
  singleMember,
  strict,
} from '../../../../test/fixtures/replicate/changing-code.ts'
import { Rejected } from '../../../core/index.ts'

// The log stores commands, and not their outcomes. These tests check that a command whose caller was told "rejected"
// stays rejected when it is replayed by an `apply` that would accept it.
//
// The machine is an account of 100, and a command is a withdrawal. `strict` rejects 30, and `lenient` allows it.
// `deploy(code, ...members)` kills and restarts members, whereas `crash` cuts a member's power. A member that applies a
// command which the majority has rejected stops, and `restartWhenOverruled` then restarts it, as a supervisor would.

test.each([...allEngines, singleMember])(
  'a rejected command stays rejected after a kill and a more lenient `apply`: %j',
  async (setting) => {
    await simulateDeployments(strict, setting, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await expect(replicas.replica().propose(30)).rejects.toMatchObject({
        name: 'Rejected',
        message: 'over the limit',
      })

      deploy(lenient, ...replicas.members)
      restartWhenOverruled(replicas, replicas.members)

      // The old withdrawal of 30 has no effect, but a new one is allowed.
      expect(await distinctBalances(replicas)).toEqual(new Set([99]))
      expect(await replicas.replica().propose(30)).toBe(69)
    })
  },
)

test.each(allEngines)(
  'a rejected command stays rejected after a power loss and a more lenient `apply`: $engine',
  async (setting) => {
    await simulateDeployments(strict, setting, async (replicas, deploy) => {
      await expect(replicas.replica().propose(30)).rejects.toBeInstanceOf(Rejected)

      for (const member of replicas.members) replicas.crash(member)
      deploy(lenient, ...replicas.members)
      restartWhenOverruled(replicas, replicas.members)

      expect(await distinctBalances(replicas)).toEqual(new Set([100]))
    })
  },
)

test.each(allEngines)(
  'a rolling restart with a more lenient `apply` keeps all rejections, even those that a member has missed: $engine',
  async (setting) => {
    await simulateDeployments(strict, setting, async (replicas, deploy) => {
      await replicas.replica().propose(1)
      await replicas.sleep(2000)

      // Member c is down while the others reject three withdrawals. It first sees them with the lenient code.
      replicas.crash('c')
      for (let i = 0; i < 3; i++) await expect(replicas.replica('a').propose(30)).rejects.toBeInstanceOf(Rejected)

      for (const member of ['c', 'b', 'a']) {
        deploy(lenient, member)
        restartWhenOverruled(replicas, [member])
        expect(await distinctBalances(replicas)).toEqual(new Set([99]))
      }
    })
  },
)
