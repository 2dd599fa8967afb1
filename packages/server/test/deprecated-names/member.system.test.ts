import { expect, test, vi } from 'vitest'
import { present } from 'synod'
import type { Replica } from 'synod/member'
import { raftCodec } from 'synod/raft'
import { MemberWorld } from 'synod/testing'
import { RaftWorld } from 'synod/testing'
import type { TallyContext } from 'synod/testing'
import {
  doNothing,
  firstReleaseEngine,
  machine,
  nodes,
  startAndElect,
  type TallyMember,
} from '../fixtures/deprecated-names/first-release.ts'

// Programs for the first release (commit 78bc5fe) must still compile and work. These cover its names for a member and
// its parts. A world is a simulated cluster, and `firstReleaseEngine` wraps Raft with that release's names.

test('a member has `standing`, `departing`, `tally` and `hasRoom`', () => {
  const member = startAndElect(new RaftWorld({ seed: 1, nodes, machine }))
  const replica: Replica<TallyContext> = member
  expect(replica.standing.leader).toBe(member.options.self)
  expect(replica.departing).toBe(false)
  expect(member.hasRoom()).toBe(true)

  // `tally` holds the member's counters, and `led` tells it who leads.
  const before = member.tally.leaderChanges
  member.tally.led({ leader: 'z' })
  expect(member.tally.leaderChanges).toBe(before + 1)
})

/** Starts a member whose engine has these additional fields, and returns its `trust`. */
function trustWith(engineFields: object): TallyMember['trust'] {
  const engine: typeof firstReleaseEngine = (env) => Object.assign(firstReleaseEngine(env), engineFields)
  const world = new MemberWorld({ seed: 1, nodes, machine }, { codec: raftCodec, engine })
  world.start('a')
  world.run(100)

  return present(world.member('a'), 'a member').trust
}

test('`trust` of a member believes any peer if its engine has no `distrust`', () => {
  const trust = trustWith({})

  expect(trust.forwardsToLeader).toBe(true)
  expect(trust.acceptsMessage('read')).toBe(true)
  expect(trust.believes(new Set(['b']))).toBe(true)
  expect(trust.believes(new Set(['b', 'c']))).toBe(true)
})

test('`trust` of a member needs as many witnesses as `distrust` of its engine asks for', () => {
  // An engine has `distrust` if its peers may be Byzantine.
  const trust = trustWith({ distrust: { witnesses: 2, expects: () => false, giveUp: doNothing, publish: () => true } })

  expect(trust.forwardsToLeader).toBe(false)
  expect(trust.acceptsMessage('read')).toBe(false)
  expect(trust.believes(new Set(['b']))).toBe(false)
  expect(trust.believes(new Set(['b', 'c']))).toBe(true)
})

test('the parts of a member have their former names, and so have their methods', () => {
  const member = startAndElect(new RaftWorld({ seed: 1, nodes, machine }))

  expect(member.news).toBe(member.deferredMessages)
  expect(member.acquaintances).toBe(member.membership.knownDisks)
  expect(member.publication).toBe(member.membership.selfDescription)
  expect(member.syncs).toBe(member.syncWatch)
  expect(member.upkeep).toBe(member.snapshots.compaction)
  expect(member.journal.holder).toBe(member.journal.dependencies)

  // These are the values of a healthy member: it accepts messages from b, is not leaving, and has free space.
  expect(member.circle.hears('b')).toBe(true)
  expect(member.departure.begun).toBe(false)
  expect(member.room.here).toBe(true)

  const settle = vi.spyOn(member, 'afterEngineCall')
  member.settled()
  expect(settle).toHaveBeenCalledOnce()
})
