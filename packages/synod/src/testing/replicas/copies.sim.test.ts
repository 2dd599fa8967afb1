import { expect, test } from 'vitest'
import { addLocalValue, sumWithLocalValue } from '../../../test/fixtures/replicate/diverging-sum.ts'
import { expectedStop } from '../../../test/fixtures/replicate/expected-stop.ts'
import { present } from '../../core/index.ts'
import type { Replica } from '../../replicate/replica.ts'
import { simulateReplicas } from './simulate-replicas.ts'
import type { SimulatedReplicas } from './simulated-replicas.ts'

// Members compare checksums of their states. In a _dispute_, two members differ and no majority has decided between
// them, so no member is ready. A member that has installed a peer's snapshot has a _copy_ of that peer's state. A copy
// agrees with its source even if the source is wrong.
//
// Goal: a copy does not help its source to outvote another member. Method: a and b compute different states, while c is
// down for so long that it needs a snapshot from one of them.
//
// The machine sums its commands, and members with different local values diverge at the command `addLocalValue`.
// `deploy` restarts a member, with other code if that is given. `fault` is the error that would fail the simulation.

type Cluster = SimulatedReplicas<number, number, number>
const calm = { seeds: 1, disturbances: false, machine: sumWithLocalValue(1) }
const engines = [{ engine: 'raft' }, { engine: 'multi-paxos' }] as const

function internalsOf(replicas: Cluster, member: string): Replica {
  return present(replicas['replicas'].get(member), `${member} has started`)
}

/** Stops c, and writes so much that it will need a snapshot. */
async function leaveCBehind(replicas: Cluster): Promise<void> {
  await replicas.replica('c').propose(1)
  replicas.crash('c')
  for (let count = 0; count < 40; count++) await replicas.replica('a').propose(1)
}

/** Makes a and b take snapshots now, which also postpones their next regular ones. */
async function takeSnapshots(replicas: Cluster): Promise<void> {
  for (const member of ['a', 'b']) {
    const { machine, local } = internalsOf(replicas, member)
    machine.requestSnapshot(local.applied)
  }
  await replicas.sleep(500)
}

/** Afterwards a and b differ, and both have snapshots of their states. */
async function dispute(replicas: Cluster): Promise<void> {
  replicas.deploy('b', sumWithLocalValue(2))
  await leaveCBehind(replicas)

  await replicas.replica('b').propose(addLocalValue)
  await replicas.sleep(1500)
  await takeSnapshots(replicas)
}

/** Reads the total from the member's storage, because a member whose state is disputed serves no reads. */
function totalAt(replicas: Cluster, member: string): unknown {
  return internalsOf(replicas, member).machine.state.storage.state
}

function readiness(replicas: Cluster): boolean[] {
  return replicas.members.map((member) => replicas.replica(member).ready)
}

test.each(engines)('a copy of a disputed state stops nobody, also after its restart: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting }, async (replicas) => {
    await dispute(replicas)

    replicas.start('c')
    await replicas.sleep(2000)
    expect(readiness(replicas)).toEqual([false, false, false])

    replicas.deploy('c')
    await replicas.sleep(2000)
    expect(readiness(replicas)).toEqual([false, false, false])
    expect(replicas.fault).toBeUndefined()

    // Stop the members, since this test leaves their dispute unresolved.
    for (const member of replicas.members) replicas.crash(member)
  })
})

test.each(engines)(
  'a dispute ends when the member that differs from the others is removed: $engine',
  async (setting) => {
    await simulateReplicas({ ...calm, ...setting }, async (replicas) => {
      await dispute(replicas)
      replicas.start('c')
      await replicas.sleep(2000)
      // c has copied the state of either a or b.
      const source = totalAt(replicas, 'c') === totalAt(replicas, 'a') ? 'a' : 'b'
      const other = source === 'a' ? 'b' : 'a'

      // Stopping the other member is not enough. The dispute ends only with its removal.
      replicas.crash(other)
      await replicas.sleep(2000)
      expect(readiness(replicas)).toEqual([false, false, false])
      await replicas.replica(source).removeMember(other)

      expect(await replicas.replica('c').read()).toBe(await replicas.replica(source).read())
    })
  },
)

test.each(engines)('a copy from before the dispute lets its member decide: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting }, async (replicas) => {
    // The snapshots are taken before `addLocalValue` makes a and b differ. So c applies that command by itself, and its
    // agreement with a outvotes b.
    replicas.deploy('b', sumWithLocalValue(2))
    await leaveCBehind(replicas)
    await takeSnapshots(replicas)

    // a and b agree once more after their snapshots, which shows c that its copy was not disputed.
    await replicas.replica('a').propose(1)
    await replicas.sleep(2000)
    await replicas.replica('a').propose(addLocalValue)
    await replicas.sleep(2000)

    replicas.start('c')

    const reason = await expectedStop(replicas, 'b')
    expect(reason?.message).toContain('differs from the majority')
  })
})

test.each(engines)('a copy of an undisputed state makes a quorum with its source: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting }, async (replicas) => {
    await leaveCBehind(replicas)
    replicas.crash('b')

    replicas.start('c')

    // `leaveCBehind` has added 41.
    expect(await replicas.replica('c').propose(1)).toBe(42)
  })
})
