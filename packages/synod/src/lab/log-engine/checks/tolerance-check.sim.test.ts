import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../../simulator/index.ts'
import { raftSubject } from '../../raft/index.ts'

// A member reports its _tolerance_: how many more voters may fail before the quorum is lost. The simulator checks that
// the report counts no voter that has stopped making progress. This test replays a seed in which that check must not
// raise a false alarm.

test('a candidate that waits for slow disks does not count as a failed voter', () => {
  // The check normally takes a voter for failed if it leaves a committed entry unapplied for a long time.
  //
  // At the end of this run, every sync takes 14 election timeouts (`plan.slowdown`). The leader commits an entry while
  // it hands over. Its successor is healthy, but is still a candidate, and learns of that commit only after three
  // syncs. So the other members are right to keep counting it.
  const plan = drawPlan(raftSubject, 1_952_000_381)

  const { violation } = simulate(raftSubject, plan)

  expect(plan.slowdown, 'the seed still gives this scenario').toEqual({ syncTime: 2836, crashesLeader: true })
  expect(violation).toBeUndefined()
})
