import { describe, expect, test } from 'vitest'
import type { MembershipChange, NodeId } from '../../src/core/index.ts'
import type { ChangeAnswer } from '../../src/member/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a membership change is acknowledged only when the old voters are no longer needed. Method: switch them off at
// the instant of the acknowledgement, and then write.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `run(ms, until?)`
// advances the simulated time, and returns whether `until` became true.

type Outcome = Parameters<ChangeAnswer>[0]

interface ChangeScenario {
  readonly askedMembers: readonly NodeId[]
  readonly changes: readonly MembershipChange[]
  readonly switchedOff: readonly NodeId[]
}

/**
 * Requests the changes at each of `askedMembers`. Cuts the power of `switchedOff` as soon as the first asked member
 * responds. Returns that response, which has an `index` if the change succeeded.
 */
function changeAndSwitchOff(
  cluster: TallyCluster,
  { askedMembers, changes, switchedOff }: ChangeScenario,
): Outcome | undefined {
  const outcomes: Outcome[] = []
  for (const id of askedMembers)
    cluster.act(id, () => cluster.runningMember(id).change(changes, (outcome) => outcomes.push(outcome)))
  cluster.run(20_000, () => outcomes.length > 0)

  for (const id of switchedOff) cluster.powerCut(id)
  return outcomes[0]
}

function startCluster(cluster: TallyCluster): TallyCluster {
  cluster.startAll()
  cluster.puts(1, 3)
  cluster.run(1000)
  return cluster
}

// Suppose that b is removed from the voters a and b. While a still counts b as a voter, a cannot commit alone. If the
// change were acknowledged by then, an operator who switched b off would leave the cluster without a quorum.

const roles = ['leader', 'follower'] as const
/** Each combination of the role of the member that leaves and the role of the one that is asked for the change. */
const situations = roles.flatMap((leaving) => roles.map((asked) => ({ leaving, asked })))

describe.each(['raft', 'multi-paxos'] as const)('with %s', (engine) => {
  describe.each(['remove', 'demote'] as const)('%s', (type) => {
    test.each(situations)('the $leaving of two can be switched off when the $asked responds', ({ leaving, asked }) => {
      const cluster = startCluster(new TallyCluster({ engine, nodes: ['a', 'b'] }))
      const ids = { leader: cluster.leader() ?? '', follower: cluster.followers()[0] ?? '' }
      const survivor = leaving === 'leader' ? ids.follower : ids.leader

      const outcome = changeAndSwitchOff(cluster, {
        askedMembers: [ids[asked]],
        changes: [{ type, id: ids[leaving] }],
        switchedOff: [ids[leaving]],
      })

      expect(outcome).toHaveProperty('index')
      expect(cluster.put(survivor, 4)).toBeTypeOf('number')
    })
  })

  test.each(situations)(
    'two of three voters, including a $leaving, can be replaced and switched off when the $asked responds',
    ({ leaving, asked }) => {
      const cluster = startCluster(new TallyCluster({ engine, nodes: ['a', 'b', 'c', 'd'] }))
      const leader = cluster.leader() ?? ''
      const [first = '', second = '', learner = ''] = cluster.followers()
      // Demote one of the four, which leaves three voters, and a learner that can replace two of them.
      cluster.change(leader, { type: 'demote', id: learner })
      cluster.run(1000)

      const victims = leaving === 'leader' ? [leader, first] : [first, second]
      const removals = victims.map((id) => ({ type: 'remove', id }) as const)
      const changes = [...removals, { type: 'promote', id: learner } as const]

      const askedMembers = [asked === 'leader' ? leader : first]
      const outcome = changeAndSwitchOff(cluster, { askedMembers, changes, switchedOff: victims })
      // The promoted learner may first need a snapshot, which would leave its write without a response.
      cluster.run(2000)

      expect(outcome).toHaveProperty('index')
      expect(cluster.put(learner, 4)).toBeTypeOf('number')
    },
  )
})

test.each(roles)('with pbft, four voters tolerate a failure once the removal of a %s is acknowledged', (leaving) => {
  const cluster = startCluster(new TallyCluster({ engine: 'pbft', nodes: ['a', 'b', 'c', 'd', 'e'] }))
  // Member a is the first leader. PBFT needs the same request on several members, so all of them are asked.
  const removed = leaving === 'leader' ? 'a' : 'e'

  // Member d fails at the same moment as the removed one is switched off.
  const outcome = changeAndSwitchOff(cluster, {
    askedMembers: cluster.members,
    changes: [{ type: 'remove', id: removed }],
    switchedOff: [removed, 'd'],
  })

  expect(outcome).toHaveProperty('index')
  expect(cluster.put('b', 4)).toBeTypeOf('number')
})

test.each(['a', 'b', 'c', 'e'])(
  'with pbft, an acknowledged removal survives a power failure if %s stays down',
  (down) => {
    const cluster = startCluster(new TallyCluster({ engine: 'pbft', nodes: ['a', 'b', 'c', 'd', 'e'] }))
    const survivors = ['a', 'b', 'c', 'e'].filter((id) => id !== down)

    // All members lose power when the removal of d is acknowledged. Only three of the remaining four return.
    const outcome = changeAndSwitchOff(cluster, {
      askedMembers: cluster.members,
      changes: [{ type: 'remove', id: 'd' }],
      switchedOff: cluster.members,
    })
    for (const id of survivors) cluster.start(id)
    cluster.run(2000)

    expect(outcome).toHaveProperty('index')
    expect(cluster.put(survivors[0] ?? '', 4)).toBeTypeOf('number')
  },
)

test('with pbft, the removed member acknowledges its own removal', () => {
  const cluster = startCluster(new TallyCluster({ engine: 'pbft', nodes: ['a', 'b', 'c', 'd', 'e'] }))
  const removal = { type: 'remove', id: 'e' } as const
  for (const id of ['a', 'b', 'c', 'd'])
    cluster.act(id, () => cluster.runningMember(id).change([removal], () => undefined))

  expect(cluster.change('e', removal)).toHaveProperty('index')
})
