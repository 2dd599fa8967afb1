import { expect, test } from 'vitest'
import { Writer, type NodeId } from '../../src/core/index.ts'
import type { Durable as RaftDurable, Message as RaftMessage } from '../../src/protocols/raft/index.ts'
import { encodeOperation, putOf, rangeOf, ReplicatedStore } from '../../src/store/index.ts'
import type { Operation, StoreContext } from '../../src/store/index.ts'
import { MemberWorld } from '../../src/testing/member-world.ts'
import { raftParts } from '../../src/testing/raft-world.ts'

// Goal: a deletion that is applied in steps is never seen half done, and other requests still complete. Method: members
// that delete one key per step receive writes and reads during a deletion of fifty keys.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const nodes = ['a', 'b', 'c']
/** Counts all keys. In etcd's API, the range from "\0" to "\0" means the whole store. */
const everything = rangeOf(bytes('\0'), { rangeEnd: bytes('\0'), countOnly: true })

/** Three members with a store each. `responses` has an entry "name: result", where a read counts the keys. */
class StoreCluster {
  readonly machines = new Map<NodeId, ReplicatedStore>()
  readonly responses: string[] = []
  readonly world = new MemberWorld<RaftMessage, RaftDurable, StoreContext>(
    {
      seed: 3,
      nodes,
      disk: () => ({}),
      machine: (id) => {
        const keysPerStep = 1
        const machine = new ReplicatedStore(undefined, keysPerStep)
        this.machines.set(id, machine)
        return machine
      },
    },
    raftParts(),
  )

  constructor() {
    for (const id of nodes) this.world.start(id)
    this.world.run(10_000, () => this.world.leader() !== undefined)
  }

  get leader(): NodeId {
    return this.world.leader() ?? 'none leads'
  }

  private context(name: string, id: NodeId): StoreContext {
    return {
      applied: ({ type }) => void this.responses.push(`${name}: ${type}`),
      readable: () => {
        const found = this.machines.get(id)?.store.range(everything)
        this.responses.push(`${name}: ${found?.type === 'range' ? found.count : 'error'}`)
      },
      failed: (error) => void this.responses.push(`${name}: ${error.message}`),
    }
  }

  submitAtLeader(name: string, operation: Operation): void {
    const out = new Writer()
    encodeOperation(out, operation)
    this.world.member(this.leader)?.submit(out.written.slice(), this.context(name, this.leader))
  }

  countKeys(name: string, id: NodeId): void {
    this.world.member(id)?.read(this.context(name, id))
  }

  /** Runs the simulation, and throws if the condition is not met within five seconds. */
  runUntil(until: () => boolean): void {
    if (!this.world.run(5000, until)) throw new Error('it did not happen')
  }

  get isDeleting(): boolean {
    return this.machines.get(this.leader)?.store.isBusy === true
  }
}

function clusterWithFiftyKeys(): StoreCluster {
  const cluster = new StoreCluster()
  for (let i = 0; i < 50; i++) cluster.submitAtLeader('put', putOf(bytes(`key${i}`), bytes('v')))
  cluster.runUntil(() => cluster.responses.length === 50)
  cluster.responses.length = 0
  return cluster
}

/** Deletes all keys that begin with "k". */
const deletion: Operation = { type: 'deleteRange', key: bytes('k'), rangeEnd: bytes('l'), prevKv: false }

test('reads and writes during a long deletion come after it, and the members agree', () => {
  const cluster = clusterWithFiftyKeys()

  // Operations that are submitted together are batched into one command, which is one entry of the log.
  cluster.submitAtLeader('delete', deletion)
  cluster.submitAtLeader('same command', putOf(bytes('key1'), bytes('new')))
  cluster.runUntil(() => cluster.isDeleting)
  cluster.countKeys('read', cluster.leader)
  cluster.submitAtLeader('next command', putOf(bytes('key2'), bytes('new')))
  cluster.runUntil(() => cluster.responses.length === 4)

  expect(cluster.responses.slice(0, 2)).toEqual(['delete: deleteRange', 'same command: put'])
  // The read may come before or after the second put, but finds none of the deleted keys.
  expect(cluster.responses.slice(2).toSorted()).toEqual(['next command: put', expect.stringMatching(/^read: [12]$/)])

  // Wait until all stores have the same hash, and so the same history. Only the two new keys are left in them.
  // `hashKv(0)` returns either an error, or an object whose `finish` computes the hash at the current revision.
  const hashes = (): unknown[] =>
    nodes.map((id) => {
      const hashing = cluster.machines.get(id)?.store.hashKv(0)
      return hashing !== undefined && 'finish' in hashing ? hashing.finish() : hashing
    })
  cluster.runUntil(() => new Set(hashes()).size === 1)
  expect(nodes.map((id) => cluster.machines.get(id)?.store.tree.count)).toEqual([2, 2, 2])
})

test('a read at any moment sees all keys of a long deletion, or none', () => {
  const cluster = clusterWithFiftyKeys()

  // Each member gets a read every half millisecond for 100 ms, and the deletion begins after 20 ms.
  const readsPerMember = 200
  cluster.world.schedule.after(20, () => cluster.submitAtLeader('delete', deletion))
  for (let i = 0; i < readsPerMember; i++)
    for (const id of nodes) cluster.world.schedule.after(i / 2, () => cluster.countKeys('read', id))
  cluster.runUntil(() => cluster.responses.length === nodes.length * readsPerMember + 1)

  expect(new Set(cluster.responses)).toEqual(new Set(['read: 50', 'delete: deleteRange', 'read: 0']))
})

test('a member that is stopped during a long deletion responds to it first', () => {
  const cluster = clusterWithFiftyKeys()
  cluster.submitAtLeader('delete', deletion)
  cluster.runUntil(() => cluster.isDeleting)

  const { leader, world, responses } = cluster
  let responsesWhenStopped: string[] | undefined
  world.member(leader)?.stop(() => (responsesWhenStopped = [...responses]))
  cluster.runUntil(() => responsesWhenStopped !== undefined)

  expect(responsesWhenStopped).toEqual(['delete: deleteRange'])
})

test('a member that crashes during a long deletion applies all of it after a restart', () => {
  const cluster = clusterWithFiftyKeys()
  cluster.submitAtLeader('delete', deletion)
  cluster.runUntil(() => cluster.isDeleting)

  const { leader, world } = cluster
  world.kill(leader)
  world.start(leader)

  // The store starts at revision 1, and the puts and the deletion add 51.
  cluster.runUntil(() => nodes.every((id) => cluster.machines.get(id)?.store.revision === 52))
  expect(nodes.map((id) => cluster.machines.get(id)?.store.tree.count)).toEqual([0, 0, 0])
})
