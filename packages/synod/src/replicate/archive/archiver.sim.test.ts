import { expect, test } from 'vitest'
import {
  ArchivedCluster,
  notesMachine,
  restoredNotes,
  upperCaseNotesMachine,
} from '../../../test/fixtures/replicate/archived-cluster.ts'
import { WrittenLineage } from '../../../test/fixtures/replicate/written-lineage.ts'
import { metricOf, surveyOf } from '../../../../../verify/campaigns/replicate/archive/contents.ts'
import type { WriteBackup } from '../backup/live-backup.ts'
import { replicaOf } from '../replicated.ts'
import { keyOf } from './layout.ts'
import { encodeSegment } from './objects.ts'
import { putParent } from './parents.ts'
import { readFamily } from './restore/family.ts'

// Goal: the leader keeps the archive restorable through failovers and failures of the store, and never delays a command.
// Method: a simulated cluster archives to a simulated store, from which the real restore then reads.

const dayMs = 86_400_000
const littleMemory = { leaderMemory: 8000, followerMemory: 8000, segment: 2000 }
/** Makes the state so large that the log of a test does not outgrow it. */
const large = 'x'.repeat(50_000)

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `note ${at}`)
}

/** Puts the note `large` into the archive's first snapshot. Returns the leader's name. */
async function beginWithLargeSnapshot(cluster: ArchivedCluster): Promise<string> {
  cluster.store.condition = 'down'
  await cluster.add(large)
  cluster.store.condition = 'working'
  return cluster.caughtUp()
}

function othersThan({ replicas }: ArchivedCluster, member: string): string[] {
  return replicas.members.filter((other) => other !== member)
}

test('a write is restorable within five seconds, and so is the time before it', async () => {
  const cluster = new ArchivedCluster()
  let between = 0

  await cluster.play(async () => {
    await cluster.caughtUp()
    await cluster.add('first')
    await cluster.pass(100)
    between = cluster.replicas.timeOfDay
    await cluster.pass(100)
    await cluster.add('second')
    await cluster.pass(5000)
  })

  expect(await restoredNotes(cluster.store.contents)).toEqual(['first', 'second'])
  expect(await restoredNotes(cluster.store.contents, { time: between })).toEqual(['first'])
  expect(cluster.warnings).toEqual([])
})

test('an idle cluster uploads nothing, despite comparisons, restarts and a pending timer', async () => {
  const cluster = new ArchivedCluster()
  let idleUploads = 0

  await cluster.play(async () => {
    const leader = await beginWithLargeSnapshot(cluster)
    await cluster.call('remind', 2 * dayMs)
    await cluster.caughtUp()
    await cluster.pass(200)
    const { uploads } = cluster.store

    const [follower = ''] = othersThan(cluster, leader)
    cluster.replicas.crash(follower)
    cluster.replicas.start(follower)
    await cluster.replicas.sleep(dayMs)
    idleUploads = cluster.store.uploads - uploads

    await cluster.replicas.sleep(dayMs + 10_000)
    await cluster.caughtUp()
  })

  expect(idleUploads).toBe(0)
  expect(await restoredNotes(cluster.store.contents)).toEqual([large, 'reminder'])
})

test('a new leader continues the log, without a gap or a snapshot', async () => {
  const cluster = new ArchivedCluster()

  await cluster.play(async () => {
    const leader = await beginWithLargeSnapshot(cluster)
    cluster.store.condition = 'down'
    await cluster.add('before the crash')
    cluster.replicas.crash(leader)
    cluster.store.condition = 'working'

    await cluster.add('after the crash')
    await cluster.caughtUp()
  })

  expect(cluster.survey.ranges.map(({ snapshots }) => snapshots.length)).toEqual([1])
  expect(await restoredNotes(cluster.store.contents)).toEqual([large, 'before the crash', 'after the crash'])
})

test("an idle cluster repeats a new leader's failed upload, and so stops reporting a lag", async () => {
  const cluster = new ArchivedCluster()
  let lags: number[] = []

  await cluster.play(async () => {
    const { replicas, store } = cluster
    const leader = await beginWithLargeSnapshot(cluster)
    await cluster.pass(3000)

    store.condition = 'full'
    replicas.crash(leader)
    await cluster.pass(3000)
    store.condition = 'working'
    await cluster.pass(3000)

    const survivors = othersThan(cluster, leader)
    lags = survivors.flatMap((member) => metricOf(replicas.replica(member), 'archive_lag_seconds') ?? [])
  })

  expect(lags).toEqual([0])
})

test('closing uploads the last write, and a restart continues from there', async () => {
  const cluster = new ArchivedCluster()
  const { replicas, store } = cluster
  let afterClosing = store.copy()

  await cluster.play(async () => {
    await beginWithLargeSnapshot(cluster)
    await cluster.add('first')
    await cluster.add('last')
    await Promise.all(replicas.members.map(async (member) => replicas.replica(member).close()))
    afterClosing = store.copy()

    for (const member of replicas.members) replicas.start(member)
    await cluster.add('after the restart')
    await cluster.caughtUp()
  })

  expect(await restoredNotes(afterClosing)).toEqual([large, 'first', 'last'])
  expect(await restoredNotes(store.contents)).toEqual([large, 'first', 'last', 'after the restart'])
  expect(cluster.survey.ranges).toHaveLength(1)
})

test('closing gives up on a store that hangs, and says so', async () => {
  const cluster = new ArchivedCluster({}, { members: ['a'] })

  await cluster.play(async () => {
    cluster.store.condition = 'hanging'
    await cluster.add('not archived')
    await cluster.replicas.replica('a').close()
  })

  expect(cluster.warnings).toEqual([expect.stringContaining('has stopped before the archive had its last changes')])
})

test('a store that hangs is reported, although none of its calls fails', async () => {
  const cluster = new ArchivedCluster({}, { members: ['a'] })

  await cluster.play(async () => {
    await cluster.caughtUp()
    cluster.store.condition = 'hanging'
    for (const note of numbered(5)) {
      await cluster.add(note)
      await cluster.replicas.sleep(10_000)
    }
  })

  expect(cluster.warnings).toEqual(['the archive cannot upload the log: still waiting'])
})

test('a single member that closes waits for a large snapshot as long as it advances', async () => {
  const cluster = new ArchivedCluster({}, { members: ['a'] })
  const { store, replicas } = cluster
  const note = 'x'.repeat(1_200_000)

  await cluster.play(async () => {
    store.condition = 'down'
    await cluster.add(note)
    store.condition = 'working'
    store.msPerChunk = 1200
    await replicas.replica('a').close()
  })

  expect(cluster.survey.ranges).toHaveLength(1)
})

test('a leader that loses its quorum still uploads what it has committed', async () => {
  const cluster = new ArchivedCluster()

  await cluster.play(async () => {
    const leader = await beginWithLargeSnapshot(cluster)
    await cluster.add('last', leader)
    for (const follower of othersThan(cluster, leader)) cluster.replicas.crash(follower)
    await cluster.pass(5000)
  })

  expect(await restoredNotes(cluster.store.contents)).toEqual([large, 'last'])
})

test.each(['down', 'hanging', 'full'] as const)(
  'commands go on while the store is %s, and the archive resumes after a gap',
  async (condition) => {
    const cluster = new ArchivedCluster({ limits: littleMemory })
    const notes = numbered(30)
    let lagInOutage = 0

    await cluster.play(async () => {
      await cluster.caughtUp()
      cluster.store.condition = condition
      for (const note of notes) await cluster.add(note)
      await cluster.pass(3000)
      lagInOutage = cluster.lag ?? 0

      cluster.store.condition = 'working'
      await cluster.caughtUp()
    })

    expect(lagInOutage).toBeGreaterThan(3)
    expect(cluster.survey.gaps.map(({ damage }) => damage)).toEqual([undefined])
    expect(await restoredNotes(cluster.store.contents)).toEqual(notes)
  },
)

test('a snapshot follows when the log has outgrown the last one, but only once it is confirmed', async () => {
  const cluster = new ArchivedCluster({ keepMs: 4000 })
  const { store, replicas } = cluster
  const unconfirmed: number[] = []

  store.aroundChange = ({ type, key }, apply) => {
    apply()
    if (type !== 'put' || !key.includes('/snapshots/')) return

    const [, commands] =
      /"v":4,"commands":(\d+)/.exec(Buffer.from(store.contents.objects.get(key) ?? []).toString()) ?? []
    const leader = replicas.replica(cluster.leader)
    const confirmed = leader.metrics().commands - (metricOf(leader, 'uncompared_commands') ?? 0)
    unconfirmed.push(Math.max(0, Number(commands) - confirmed))
  }
  await cluster.play(async () => {
    await cluster.caughtUp()
    for (const note of numbered(90)) {
      await cluster.add(note)
      await cluster.pass(20)
    }
  })

  expect(unconfirmed.length).toBeGreaterThan(1)
  expect(new Set(unconfirmed)).toEqual(new Set([0]))
})

test('a write that comes a day after the last snapshot is followed by another', async () => {
  const cluster = new ArchivedCluster()
  const counts: number[] = []

  await cluster.play(async () => {
    await beginWithLargeSnapshot(cluster)
    for (const pauseMs of [0.9 * dayMs, 0.2 * dayMs]) {
      await cluster.replicas.sleep(pauseMs)
      await cluster.add('small')
      await cluster.pass(5000)
      counts.push(cluster.survey.listing.snapshots.length)
    }
  })

  expect(counts).toEqual([1, 2])
})

test('the archive records its oldest snapshot, so that its loss shows', async () => {
  const cluster = new ArchivedCluster()
  await cluster.play(async () => {
    await cluster.caughtUp()
    for (const note of numbered(5)) {
      await cluster.add(note + large)
      await cluster.pass(4000)
    }
  })

  cluster.store.contents.objects.delete(cluster.survey.listing.snapshots[0]?.key ?? '')

  expect(cluster.survey.lostStart).toContain('is missing')
})

test('a requested snapshot makes a damaged log unnecessary, and a request fails while the store does', async () => {
  const cluster = new ArchivedCluster()
  const { store, replicas } = cluster
  let time = 0

  await cluster.play(async () => {
    await beginWithLargeSnapshot(cluster)
    await cluster.add('in a damaged segment')
    const { archiver } = replicaOf(replicas.replica(await cluster.caughtUp()))
    for (const { key } of cluster.survey.listing.segments) store.contents.objects.set(key, new Uint8Array())

    store.condition = 'down'
    await expect(archiver?.takeSnapshot()).rejects.toThrow('the simulated store is down')

    store.condition = 'working'
    const [point] = await Promise.all([archiver?.takeSnapshot(), cluster.pass(5000)])
    time = point?.time ?? 0
  })

  expect(await restoredNotes(store.contents)).toEqual([large, 'in a damaged segment'])
  expect(await restoredNotes(store.contents, { time })).toEqual([large, 'in a damaged segment'])
})

test('a snapshot follows a migration, so that a restore need not run it', async () => {
  const cluster = new ArchivedCluster({}, { upgradeFrom: notesMachine, machine: upperCaseNotesMachine })

  await cluster.play(async () => {
    await beginWithLargeSnapshot(cluster)
    await cluster.replicas.upgrade()
    await cluster.caughtUp()
    await cluster.pass(5000)
  })

  const { snapshots, segments } = cluster.survey.listing
  const migration = segments.find(({ needsCode }) => needsCode)
  expect(snapshots.at(-1)?.index).toBeGreaterThanOrEqual(migration?.index ?? Infinity)
  expect(await restoredNotes(cluster.store.contents)).toEqual([large.toUpperCase()])
})

test.each([
  ['ahead', 365 * dayMs],
  ['behind', -365 * dayMs],
])('a leader whose clock is a year %s neither deletes the history nor misdates it', async (_, skewMs) => {
  const cluster = new ArchivedCluster({ keepMs: 40_000 })
  const times: number[] = []

  await cluster.play(async () => {
    const leader = await cluster.caughtUp()
    cluster.replicas.skewClock(leader, skewMs)

    for (const note of numbered(3)) {
      await cluster.add(note + large, leader)
      await cluster.pass(1000)
      times.push(cluster.replicas.timeOfDay)
      await cluster.add('later', leader)
      await cluster.add('later', leader)
      await cluster.replicas.sleep(11_000)
    }
  })

  expect(cluster.survey.listing.snapshots.length).toBeGreaterThan(1)
  for (const [round, time] of times.entries())
    expect(await restoredNotes(cluster.store.contents, { time: time - 500 })).toHaveLength(3 * round + 1)
})

test('the archive begins again from a snapshot if someone deletes its snapshots', async () => {
  const cluster = new ArchivedCluster({ keepMs: 4000 })

  await cluster.play(async () => {
    await beginWithLargeSnapshot(cluster)
    await cluster.add('earlier')
    await cluster.caughtUp()
    await cluster.pass(1000)
    for (const { key } of cluster.survey.listing.snapshots) cluster.store.contents.objects.delete(key)

    await cluster.add('later')
    await cluster.pass(5000)
  })

  expect(await restoredNotes(cluster.store.contents)).toEqual([large, 'earlier', 'later'])
  expect(cluster.warnings).toContainEqual(expect.stringContaining('missing or damaged'))
})

test("a cluster warns if it begins its first lineage beside another cluster's", async () => {
  const cluster = new ArchivedCluster()
  new WrittenLineage(cluster.store.contents).snapshot(2)

  await cluster.play(() => cluster.pass(10_000))

  expect(cluster.warnings).toEqual([expect.stringContaining('lineages that this cluster does not descend from')])
})

test('an idle cluster that returns to a superseded lineage makes it alive, and the last written', async () => {
  const cluster = new ArchivedCluster()
  const { replicas, store } = cluster
  let restartedAt = 0

  await cluster.play(async () => {
    await cluster.add('note')
    const leader = await cluster.caughtUp()
    const [parent = ''] = cluster.lineages
    const rollback = new WrittenLineage(store.contents)
    rollback.snapshot(2)
    await putParent(store.contents, { lineage: rollback.name, parent, index: cluster.survey.end?.index ?? 0 }, {})

    restartedAt = replicas.timeOfDay
    replicas.crash(leader)
    replicas.start(leader)
    await cluster.pass(10_000)
  })

  const own = (await readFamily(store.contents, {})).find(({ parting }) => parting === undefined)
  expect(own?.supersededBy).toBeUndefined()
  expect(own?.end?.time).toBeGreaterThan(restartedAt)
})

test.each([0, 3])(
  'a lineage that is deleted after %d more uploads gets a snapshot with the next write',
  async (uploads) => {
    const cluster = new ArchivedCluster()

    await cluster.play(async () => {
      await beginWithLargeSnapshot(cluster)
      for (const note of numbered(uploads)) {
        await cluster.add(note)
        await cluster.caughtUp()
      }

      // Otherwise the first pass of retention may notice the loss.
      await cluster.pass(1000)
      cluster.store.contents.objects.clear()
      await cluster.add('last')
      await cluster.pass(10_000)
    })

    expect(await restoredNotes(cluster.store.contents)).toEqual([large, ...numbered(uploads), 'last'])
    expect(cluster.warnings).toContainEqual(expect.stringContaining('objects were deleted from the archive'))
  },
)

// Two runs of one seed choose the same name for their lineage, like two copies of a cluster's directories.
test.each([
  ['behind', 1],
  ['ahead of', 40],
])('a copy of the cluster that is %s the archive begins a new lineage', async (_, copyNotes) => {
  const original = new ArchivedCluster()
  await original.play(async () => {
    for (const note of numbered(15)) await original.add(`original ${note}`)
    await original.caughtUp()
  })

  const copy = new ArchivedCluster()
  const { contents } = copy.store
  await copy.play(async () => {
    copy.store.condition = 'hanging'
    for (const [key, bytes] of original.store.contents.objects) contents.objects.set(key, bytes)
    for (const note of numbered(copyNotes)) await copy.add(note)

    copy.store.condition = 'working'
    await copy.caughtUp()
  })

  expect(copy.warnings).toContainEqual(expect.stringContaining('its data directories are copies'))
  expect(surveyOf(contents, original.lineages[0]).listing).toEqual(original.survey.listing)
  expect(await restoredNotes(contents)).toEqual(numbered(copyNotes))
  expect(await readFamily(contents, {})).toMatchObject([
    { supersededBy: undefined },
    { parting: { parent: original.lineages[0] } },
  ])
})

/** Uploads a segment of another history, as a copy of the cluster would. */
function uploadAsCopy({ store, survey }: ArchivedCluster, after: number, index: number): void {
  const link = '0'.repeat(16)
  const key = keyOf(survey.lineage, {
    type: 'segment',
    after,
    index,
    time: survey.end?.time ?? 0,
    link,
    needsCode: false,
  })
  store.contents.objects.set(key, encodeSegment(key, { after: { index: after, link }, entries: [] }))
}

test.each([
  ['beyond the head', (head: number) => [head, head + 1000] as const],
  ['just after the head', (head: number) => [head, head + 1] as const],
  ['behind the head', (head: number) => [head - 2, head - 1] as const],
])('a cluster continues in a new lineage if a copy uploads a segment %s', async (_, spanFor) => {
  const cluster = new ArchivedCluster()

  await cluster.play(async () => {
    await beginWithLargeSnapshot(cluster)
    for (const note of numbered(4)) await cluster.add(note)
    await cluster.caughtUp()

    uploadAsCopy(cluster, ...spanFor(cluster.survey.end?.index ?? 0))
    await cluster.add('last')
    await cluster.caughtUp()
  })

  expect(cluster.lineages).toHaveLength(2)
  expect(cluster.warnings).toContainEqual(expect.stringContaining('another cluster writes'))
  expect(await restoredNotes(cluster.store.contents)).toEqual([large, ...numbered(4), 'last'])
})

test('a backup names its place in the lineage, but no cluster that could continue it', async () => {
  let backup = ''
  const writeBackup: WriteBackup = async (_file, open) => {
    const source = await open('')
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) backup += Buffer.from(chunk).toString()
    source.close()
  }
  const cluster = new ArchivedCluster({}, { writeBackup })

  await cluster.play(async () => {
    await cluster.add('in the backup')
    await cluster.replicas.replica(await cluster.caughtUp()).backup('backup')
  })

  expect(backup).toContain('in the backup')
  const [, name, index] = /"archiveLineage":\{"name":"([^"]+)","origin":"backup at (\d+)"/.exec(backup) ?? []
  expect(name).toBe(cluster.lineages[0])
  expect(Number(index)).toBeGreaterThanOrEqual(cluster.survey.listing.snapshots[0]?.index ?? Infinity)
})
