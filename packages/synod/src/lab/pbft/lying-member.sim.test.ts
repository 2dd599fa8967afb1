import { expect, test, vi } from 'vitest'
import { isByzantineEngine, present, type NodeId } from '../../core/index.ts'
import { defaultMemberOptions, mergeContact, writeConsent, writeContact } from '../../member/index.ts'
import { TallyCluster } from '../../../test/fixtures/member/tally-cluster.ts'

// Goal: one Byzantine member cannot harm the others through the parts of a member outside the PBFT engine: metadata,
// snapshot transfers and connections. Method: complete members on virtual machines. Each test makes one member
// misbehave by replacing its methods, or by filtering its frames.
//
// `put(id, n)` appends a number at a member and returns its position, and `puts(from, to, at)` appends a range.
// `present(id)` returns a running member, and `act(id, call)` runs a call as one of its events. `run(ms, condition)`
// lets time pass, and returns whether the condition came true.

/** Publishes metadata directly through the member's engine, which skips the member's own validation. */
function publishUnchecked(cluster: TallyCluster, id: NodeId, contact: string): void {
  const member = cluster.present(id)
  cluster.act(id, () => {
    const isAccepted = isByzantineEngine(member.engine) && member.engine.publishContact(contact, member.nextSequence())
    expect(isAccepted).toBe(true)
  })
}

/** Members take a snapshot every 20 entries, and keep none of the log before it. */
const compacting = { snapshots: { ...defaultMemberOptions.snapshots, entries: 20, keepEntries: 0, keepBytes: 0 } }

/** The number of operations that d's state machine has applied. */
function appliedByD(cluster: TallyCluster): number | undefined {
  return cluster.machines.get('d')?.operations.length
}

test.each([
  ['invalid UTF-8', '\ud800'],
  ['invalid JSON', 'somewhere'],
  ['a field of the wrong type', '{"v":1,"peerUrls":7}'],
  ['a version that cannot be printed', '{"v":{"toString":0}}'],
  ['too long', JSON.stringify({ v: 1, name: 'd'.repeat(70_000) })],
])('a member cannot halt the others by publishing unreadable metadata: %s', (_, contact) => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  expect(cluster.put('a', 1)).toBe(1)
  const known = cluster.present('a').status.membership

  publishUnchecked(cluster, 'd', contact)
  cluster.run(1000)

  expect(cluster.put('a', 2)).toBe(2)
  cluster.kill('b')
  cluster.start('b')
  expect(cluster.put('b', 3)).toBe(3)
  expect(cluster.present('a').status.membership).toEqual(known)
})

/**
 * Starts d, which is missing requests that all others have discarded. b is the first to serve it snapshot chunks, and
 * sends only those whose number passes `isSent`.
 */
function clusterWithSlowSender(isSent: (chunk: number) => boolean): TallyCluster {
  const snapshots = { ...compacting.snapshots, chunkBytes: 16 }
  const cluster = new TallyCluster({ engine: 'pbft', options: { snapshots } })
  cluster.startAll()
  cluster.puts(1, 5, () => 'd')
  // Decisions are written after a short delay.
  cluster.run(100)
  cluster.kill('d')
  cluster.puts(6, 120, () => 'a')

  // A frame's type is the first byte after its header.
  const frameHeaderBytes = 12
  const chunkFrameType = 8
  let chunksFromB = 0
  // Returning false drops the frame. The other members' chunks are dropped until b has sent one.
  cluster.onFrame = (from, _, frame) => {
    const isChunk = frame[frameHeaderBytes] === chunkFrameType
    if (!isChunk) return true
    if (from !== 'b') return chunksFromB > 0

    const chunk = chunksFromB
    chunksFromB++
    return isSent(chunk)
  }

  cluster.start('d')
  return cluster
}

test('a member that sends a snapshot too slowly is replaced by another one', () => {
  // Only every fourth chunk from b arrives, and d waits a second before it asks again for a missing one.
  const cluster = clusterWithSlowSender((chunk) => chunk % 4 === 0)

  // At first d is stuck with the five puts from before its crash. Later it gets all of them from another member.
  cluster.run(5000)
  expect(cluster.machines.get('d')?.operations).toHaveLength(5)
  expect(cluster.run(15_000, () => appliedByD(cluster) === 120)).toBe(true)
})

/** A cluster that has decided 70 puts and compacted its logs. d has been down since the fifth. */
function clusterWithDBehind(): TallyCluster {
  const cluster = new TallyCluster({ engine: 'pbft', options: compacting })
  cluster.startAll()
  cluster.puts(1, 5, () => 'd')
  cluster.kill('d')
  cluster.puts(6, 70, () => 'a')
  return cluster
}

test('a faulty member that wins every snapshot fetch and sends one byte cannot keep a member from catching up', () => {
  const cluster = clusterWithDBehind()
  const liar = cluster.present('b')
  liar.snapshots.server.serve = (to, { index, term }) => {
    liar.core.transmit(to, { type: 'chunk', index, term, offset: 0, total: 999_999, bytes: new Uint8Array(1) })
  }

  cluster.start('d')
  const { snapshots } = cluster.present('d')
  const fetch = snapshots.fetcher.fetch.bind(snapshots.fetcher)
  const isFetching = (): boolean => snapshots.fetcher.isFetching
  // d calls `fetch` whenever a peer offers a snapshot. If d is idle, let b's offer come first. The real offer follows
  // only if d has not accepted that of b.
  snapshots.fetcher.fetch = (from, offered) => {
    fetch(isFetching() ? from : 'b', offered)
    if (!isFetching()) fetch(from, offered)
  }

  cluster.run(1500)
  expect(appliedByD(cluster)).toBeLessThan(70)
  expect(cluster.run(2000, () => appliedByD(cluster) === 70)).toBe(true)
})

test('a snapshot above the size limit is refused before any of it is stored, and another peer is asked', () => {
  // b claims a size of 1 TiB. Its chunks can be recognized by their length.
  const cluster = clusterWithDBehind()
  const liar = cluster.present('b')
  const bytes = new Uint8Array(777)
  const serve = vi.spyOn(liar.snapshots.server, 'serve').mockImplementation((to, { index, term, offset }) => {
    liar.core.transmit(to, { type: 'chunk', index, term, offset, total: 2 ** 40, bytes })
  })

  cluster.start('d')
  const { snapshots, ports } = cluster.present('d')
  const write = vi.spyOn(ports.disk, 'write')
  const fetch = snapshots.fetcher.fetch.bind(snapshots.fetcher)
  // Whoever offers a snapshot, d tries b first.
  snapshots.fetcher.fetch = (from, snapshot) => {
    for (const sender of ['b', from]) fetch(sender, snapshot)
  }

  expect(cluster.run(3000, () => appliedByD(cluster) === 70)).toBe(true)
  expect(serve).toHaveBeenCalled()
  const writesOfB = write.mock.calls.filter(
    ([name, , part]) => name === 'snapshot-incoming' && part.length === bytes.length,
  )
  expect(writesOfB).toEqual([])
})

test('a faulty member that aborts each fetch and offers again cannot keep a member from catching up', () => {
  const cluster = clusterWithDBehind()
  cluster.run(100)
  const liar = cluster.present('b')
  const offered = present(liar.status.snapshot, 'b has a snapshot')
  // b claims that every snapshot that is requested from it is gone.
  liar.snapshots.server.serve = (to, { index, term }) => {
    liar.core.transmit(to, { type: 'gone', index, term })
  }

  // d tries b first for every offer, and gets b's next offer as soon as b has aborted.
  cluster.start('d')
  const { snapshots } = cluster.present('d')
  const fetch = snapshots.fetcher.fetch.bind(snapshots.fetcher)
  const handleGone = snapshots.fetcher.handleGone.bind(snapshots.fetcher)
  snapshots.fetcher.fetch = (from, snapshot) => {
    for (const sender of ['b', from]) fetch(sender, snapshot)
  }
  snapshots.fetcher.handleGone = (from, gone) => {
    handleGone(from, gone)
    fetch('b', offered)
  }

  expect(cluster.run(3000, () => appliedByD(cluster) === 70)).toBe(true)
})

test('a faulty member that keeps requesting an old snapshot cannot pin the file or the log for long', () => {
  const cluster = new TallyCluster({
    engine: 'pbft',
    options: compacting,
    pbft: { statusInterval: 1000, viewChangeTimeout: 5000, viewChangeTimeoutMax: 5000 },
  })
  cluster.startAll()
  cluster.puts(1, 30, () => 'a')
  cluster.run(100)
  const { status, snapshots } = cluster.present('a')
  const old = present(status.snapshot, 'a has a snapshot')

  // In each round, d asks for the old snapshot, the cluster takes a new one, and 20 s pass. Once the snapshot has been
  // replaced, further requests do not extend the 30 s for which a keeps it. So it survives only two rounds.
  const offsetBeyondTheEnd = 1e9
  const kept = [0, 1, 2, 3].map((round) => {
    cluster.act('d', () =>
      cluster.present('d').core.transmit('a', { type: 'fetch', index: old.index, term: 0, offset: offsetBeyondTheEnd }),
    )
    cluster.puts(31 + 20 * round, 50 + 20 * round, () => 'a')
    cluster.run(20_000)
    return { file: snapshots.store.has(old), log: status.compacted <= old.index }
  })

  const pinned = { file: true, log: true }
  const released = { file: false, log: false }
  expect(kept).toEqual([pinned, pinned, released, released])
})

const five = ['a', 'b', 'c', 'd', 'e']

/** a to d consent to the removal of e, each in its own metadata. */
function consentToRemoveE(cluster: TallyCluster): void {
  for (const id of five.slice(0, 4)) {
    const contact = writeConsent({ type: 'remove', id: 'e' })
    expect(cluster.change(id, { type: 'update', id, contact })).toHaveProperty('index')
  }
}

test("a faulty member that publishes its peers' addresses cannot prevent its removal", () => {
  const cluster = new TallyCluster({ engine: 'pbft', nodes: five })
  cluster.startAll()
  cluster.put('a', 1)

  // e claims the addresses of all five members.
  for (const id of five) {
    const member = cluster.present(id)
    const peerUrls = (id === 'e' ? five : [id]).map((host) => `http://${host}.test:2380`)
    const contact = mergeContact(member.status.membership.contacts[id], writeContact({ peerUrls }))
    publishUnchecked(cluster, id, contact)
    cluster.run(100)
  }

  consentToRemoveE(cluster)
  expect(cluster.run(5000, () => !cluster.pbftVoters.includes('e'))).toBe(true)
})

test("a voter's reports about a member stop counting when the voter is removed", () => {
  const cluster = new TallyCluster({ engine: 'pbft', nodes: five })
  cluster.startAll()
  cluster.put('a', 1)
  const member = cluster.present('a')
  /** Tells a that it has been removed, in the name of a peer. Returns whether a believes it. */
  const reportRemoval = (by: string): boolean => {
    cluster.act('a', () => member.refused(by, { code: 'removed', message: '' }))
    return member.isRemoved
  }

  reportRemoval('e')
  consentToRemoveE(cluster)
  cluster.run(1000)

  // One voter may lie, so a believes it only from two. The report of e no longer counts, so that of d is the first.
  expect(reportRemoval('d')).toBe(false)
  expect(reportRemoval('c')).toBe(true)
})

test('a removed voter is refused only once the proof of its removal is durable', () => {
  const cluster = new TallyCluster({ engine: 'pbft', nodes: five })
  cluster.startAll()
  cluster.put('a', 1)
  const { membership, journal } = cluster.present('a')
  const { knownDisks } = membership
  // a refuses a member's connections from the call of `membersRemoved` on. At each call, note how many journal records
  // are not yet durable.
  const remember = knownDisks.membersRemoved.bind(knownDisks)
  const unsynced: number[] = []
  knownDisks.membersRemoved = (ids) => {
    unsynced.push(journal.waiting)
    remember(ids)
  }

  consentToRemoveE(cluster)
  cluster.run(1000)

  expect(unsynced).toEqual([0])
})

test('a snapshot is fetched even if every sender takes three seconds to send its first bytes', () => {
  const cluster = new TallyCluster({
    engine: 'pbft',
    options: compacting,
    pbft: { statusInterval: 100, viewChangeTimeout: 500 },
  })
  cluster.startAll()
  cluster.put('d', 1)
  cluster.kill('d')
  cluster.puts(2, 70, () => 'a')

  for (const id of ['a', 'b', 'c']) {
    const { snapshots } = cluster.present(id)
    const serve = snapshots.server.serve.bind(snapshots.server)
    snapshots.server.serve = (...asked) => cluster.schedule.after(3000, () => cluster.act(id, () => serve(...asked)))
  }

  cluster.start('d')
  expect(cluster.run(6000, () => appliedByD(cluster) === 70)).toBe(true)
})

test('a faulty member cannot connect with the ID of a member that has not been added yet', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.put('a', 1)
  const member = cluster.present('a')
  const hello = { cluster: member.options.cluster, from: 'e', to: 'a', diskId: 'any', protocol: 'pbft', contact: '' }
  const answers: unknown[] = []

  // `greeted` handles the handshake of a peer, and answers with a refusal or with undefined.
  cluster.act('a', () => member.greeted(hello, (refusal) => answers.push(refusal?.code)))
  cluster.run(100)

  // The code `busy` tells the peer to try again later, since it may yet be added.
  expect(answers).toEqual(['busy'])
})

test('a member reads one snapshot chunk at a time for a peer, however often the peer asks', () => {
  const cluster = new TallyCluster({ engine: 'pbft', options: compacting })
  cluster.startAll()
  cluster.puts(1, 30, () => 'a')
  cluster.run(100)
  const { status, snapshots } = cluster.present('a')
  const reads = vi.spyOn(cluster.node('a').disk, 'read')
  const request = { type: 'fetch', index: status.snapshot?.index ?? 0, term: 0, offset: 1 } as const

  // Each burst of 100 requests causes just one more read.
  for (const round of [1, 2]) {
    cluster.act('a', () => {
      for (let i = 0; i < 100; i++) snapshots.server.serve('d', request)
    })
    cluster.run(100)
    expect(reads).toHaveBeenCalledTimes(round)
  }
})
