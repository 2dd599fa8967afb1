import { expect, test } from 'vitest'
import { byzantineFaults, crashFaults, type EngineStatus, type FaultModel, type NodeId } from '../../../core/index.ts'
import { ReadChecks } from './read-checks.ts'
import { checkNames } from './store-checks.ts'

// Goal: `ReadChecks` reports exactly the reads that are not safe. Method: scripts of messages between imaginary
// members. Messages have no content, because the checks follow only who has heard from whom.
//
// A read is safe if a quorum was heard after it arrived (`quorumHeard`), and if its read index covers everything that
// was decided by then (`readIndexCovers`).

const { readIndex: readIndexCovers, readQuorum: quorumHeard } = checkNames

/** Voters in term 1, of which `a` leads. The test plays the simulator's part. */
class Cluster {
  /** The names of the checks that have failed. */
  readonly violations: string[] = []
  readonly checks: ReadChecks
  private readonly statuses = new Map<NodeId, Partial<EngineStatus>>()
  /** The number of the current event. The checks use these numbers as their clock. */
  private event = 0

  constructor(voters: readonly NodeId[], faultModel: FaultModel = crashFaults) {
    this.checks = new ReadChecks({
      faultModel,
      liars: new Set(),
      event: () => this.event,
      status: (id) => ({ term: 1, decided: 0, leading: id === 'a', ...this.statuses.get(id) }) as EngineStatus,
      electorate: () => ({ voters, outgoing: [] }),
      violation: (check) => this.violations.push(check),
    })
  }

  /** Changes a member's status, and lets the checks see it. */
  set(id: NodeId, status: Partial<EngineStatus>): void {
    this.statuses.set(id, status)
    this.checks.observe(id)
  }

  /** Sends a message, and returns a function that delivers it. */
  send(from: NodeId, to: NodeId): () => void {
    const sent = this.event
    this.event++
    return () => {
      this.event++
      this.checks.delivered(from, to, sent)
    }
  }

  sendAndDeliver(from: NodeId, to: NodeId): void {
    const deliver = this.send(from, to)
    deliver()
  }

  roundTrip(from: NodeId, to: NodeId): void {
    this.sendAndDeliver(from, to)
    this.sendAndDeliver(to, from)
  }

  /** Lets a read arrive at a member. Returns a function that serves it, with a read index. */
  read(id: NodeId): (index?: number) => void {
    this.event++
    const read = this.checks.arrived(id)
    return (index = 0) => this.checks.served(read, { readIndex: index, applied: index })
  }
}

test.each([
  { reader: 'a', peer: 'b', violations: [] },
  { reader: 'b', peer: 'a', violations: [] },
  // Two followers are a majority, but only the leader can confirm a read.
  { reader: 'b', peer: 'c', violations: [quorumHeard] },
  { reader: 'a', peer: 'learner', violations: [quorumHeard] },
])('a read at $reader after a round trip to $peer violates $violations', ({ reader, peer, violations }) => {
  const cluster = new Cluster(['a', 'b', 'c'])
  const serve = cluster.read(reader)

  cluster.roundTrip(reader, peer)
  serve()

  expect(cluster.violations).toEqual(violations)
})

test('a response to a request from before the read does not confirm it', () => {
  const cluster = new Cluster(['a', 'b', 'c'])
  const deliverRequest = cluster.send('a', 'b')
  const serve = cluster.read('a')

  deliverRequest()
  cluster.sendAndDeliver('b', 'a')
  serve()

  expect(cluster.violations).toEqual([quorumHeard])
})

test('a response from a later term does not confirm a read', () => {
  const cluster = new Cluster(['a', 'b', 'c'])
  cluster.set('b', { term: 2 })
  const serve = cluster.read('a')

  cluster.roundTrip('a', 'b')
  serve()

  expect(cluster.violations).toEqual([quorumHeard])
})

test('a read must cover what another member had decided', () => {
  const cluster = new Cluster(['a', 'b', 'c'])
  cluster.set('c', { decided: 5 })
  const serve = cluster.read('a')

  cluster.roundTrip('a', 'b')
  const staleReadIndex = 4
  serve(staleReadIndex)

  expect(cluster.violations).toEqual([readIndexCovers])
})

// With four replicas, the reader must have heard from three, including itself.
test.each([
  { peers: ['c'], violations: [quorumHeard] },
  { peers: ['c', 'd'], violations: [] },
])('a Byzantine read after round trips to $peers violates $violations', ({ peers, violations }) => {
  const cluster = new Cluster(['a', 'b', 'c', 'd'], byzantineFaults)
  const serve = cluster.read('b')

  for (const peer of peers) cluster.roundTrip('b', peer)
  serve()

  expect(cluster.violations).toEqual(violations)
})
