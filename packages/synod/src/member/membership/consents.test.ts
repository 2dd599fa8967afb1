import { expect, test, vi } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { Consents } from './consents.ts'
import type { ChangeAnswer } from './membership-changes.ts'

// In a Byzantine cluster, a member publishes its consent to a requested membership change. `Consents` responds to the
// request once the new voters have taken over. That takes hundreds of further commits, so it must not time out early.

const timeout = 1000

/**
 * Member a has been asked to remove e. The removal is committed, but the cluster stays in joint consensus. A test may
 * advance `clock.time` and the commit index, `status.decided`. `answer` receives the response to the request.
 */
function requestRemovalThatStaysJoint() {
  const joint = { ...simpleMembership(['a', 'b', 'c', 'd']), outgoing: ['a', 'b', 'c', 'd', 'e'] }
  const status = { decided: 1, committedMembership: joint }
  const clock = { time: 0 }
  // A stand-in for a running member, with only the fields that `Consents` reads. `patience` is the timeout of a change,
  // and slow disks would add `extraPatience` to it.
  const core = {
    status,
    syncTimes: { extraPatience: 0 },
    options: { self: 'a', changes: { patience: timeout } },
    state: { runsEngine: false, lifecycle: { type: 'running' } },
    ports: { clock: { now: () => clock.time } },
  }
  const consents = new Consents(core as unknown as MemberCore, {
    // Publishing the consent succeeds at once.
    submit: (_, published) => {
      published({ index: 1, membership: joint })
      return undefined
    },
  })
  const answer = vi.fn<ChangeAnswer>()
  consents.submit([{ type: 'remove', id: 'e' }], answer)
  return { consents, clock, status, answer }
}

test('a committed removal waits for the new voters as long as entries are committed', () => {
  const { consents, clock, status, answer } = requestRemovalThatStaysJoint()

  // A whole timeout passes, but an entry is committed, which extends it. A member calls `respond` at the end of each
  // tick, to answer the requests that have finished or timed out.
  clock.time += timeout
  status.decided++
  consents.respond()
  expect(answer).not.toHaveBeenCalled()

  // Another timeout passes without a commit, so the request times out.
  clock.time += timeout
  consents.respond()
  expect(answer.mock.calls).toMatchObject([[{ name: 'Unknown', message: expect.stringContaining('is committed') }]])
})
