import { expect, test } from 'vitest'
import { byzantineFaults, crashFaults, type EngineStatus, type FaultModel, type NodeId } from '../../../core/index.ts'
import { ReadChecks } from './read-checks.ts'
import { checkNames } from './store-checks.ts'

// Goal: `ReadChecks` reports exactly the reads that are not safe. Method: scripts of messages between imaginary
// members. Messages have no content, because the checks follow only who has heard from whom.

const { readIndex: readIndexCovers, readQuorum: quorumHeard } = checkNames

/** Voters in term 1, of which `a` leads. The test plays the simulator's part. */
class Cluster {
  readonly violations: string[] = []
  readonly checks: ReadChecks
  private readonly statuses = new Map<NodeId, Partial<EngineStatus>>()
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

  set(id: NodeId, status: Partial<EngineStatus>): void {
    this.statuses.set(id, status)
    this.checks.observe(id)
  }

  /** Returns a function that delivers the message. */
  send(from: NodeId, to: NodeId): () => void {
    const sent = this.event
    this.event++
    return () => {
      this.event++
      this.checks.delivered(from, to, sent)
    }
  }

  roundTrip(from: NodeId, to: NodeId): void {
    this.send(from, to)()
    this.send(to, from)()
  }

  /** Returns a function that serves the read. */
  read(id: NodeId): (index?: number) => void {
    this.event++
    const read = this.checks.arrived(id)
    return (index = 0) => this.checks.served(read, { readIndex: index, applied: index })
  }
}

test.each([
  { reader: 'a', peer: 'b', violations: [] },
  { reader: 'b', peer: 'a', violations: [] },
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
  cluster.send('b', 'a')()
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
  serve(4)

  expect(cluster.violations).toEqual([readIndexCovers])
})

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
