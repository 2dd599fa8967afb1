import { expect, test } from 'vitest'
import { ArchivedCluster } from '../../../test/fixtures/replicate/archived-cluster.ts'
import { WrittenLineage } from '../../../test/fixtures/replicate/written-lineage.ts'
import { surveyOf } from '../../../../../verify/campaigns/replicate/archive/contents.ts'
import { shortenKeep } from './keep.ts'
import { leaseKeyOf, leaseMs, renewEveryMs } from './leases.ts'
import { putParent } from './parents.ts'
import { aliveIn, readFamily } from './restore/family.ts'

// Goal: only the cluster that has a lineage's lease continues, prunes or supersedes it, and no upload waits for a lease.
// Method: a simulated cluster restarts at the same or at other places. The test plays the other holder.

const alone = { members: ['a'] }
const untilRenewed = renewEveryMs + 2000

/** Archives one note, and returns the lineage. */
async function begin(cluster: ArchivedCluster): Promise<string> {
  await cluster.add('first')
  await cluster.caughtUp()
  await cluster.pass(500)
  return cluster.survey.lineage
}

async function crashAllAndWrite(cluster: ArchivedCluster): Promise<void> {
  const { replicas } = cluster
  for (const member of replicas.members) replicas.crash(member)
  for (const member of replicas.members) replicas.start(member)

  await cluster.add('second')
  await cluster.caughtUp()
}

function renewAs(holder: string, { store, replicas }: ArchivedCluster, lineage: string): void {
  const key = leaseKeyOf(lineage, holder)
  store.contents.objects.set(key, new Uint8Array())
  store.modifiedAt.set(key, replicas.timeOfDay)
}

async function aliveNames({ store }: ArchivedCluster): Promise<string[]> {
  return aliveIn(await readFamily(store.contents, {})).map(({ name }) => name)
}

test('an idle leader renews its lease', async () => {
  const cluster = new ArchivedCluster({}, alone)
  let ageMs = Infinity

  await cluster.play(async () => {
    const lineage = await begin(cluster)
    await cluster.pass(2 * untilRenewed)
    ageMs = cluster.replicas.timeOfDay - (cluster.store.modifiedAt.get(leaseKeyOf(lineage, 'home-a')) ?? 0)
  })

  expect(ageMs).toBeLessThan(untilRenewed)
})

test('a new leader knows the lease of a crashed one, and continues its lineage', async () => {
  const cluster = new ArchivedCluster()

  await cluster.play(async () => {
    await begin(cluster)
    cluster.replicas.crash(await cluster.caughtUp())
    await cluster.add('second')
    await cluster.caughtUp()
  })

  expect(cluster.lineages).toHaveLength(1)
})

test.each([[['a']], [['a', 'b', 'c']]])('members %j that crash and restart in place continue', async (members) => {
  const cluster = new ArchivedCluster({}, { members })

  await cluster.play(async () => {
    await begin(cluster)
    await crashAllAndWrite(cluster)
  })

  expect(cluster.lineages).toHaveLength(1)
})

test('a member that has closed continues its lineage on another machine', async () => {
  const cluster = new ArchivedCluster({}, alone)

  await cluster.play(async () => {
    await begin(cluster)
    await cluster.replicas.replica('a').close()
    cluster.site = 'elsewhere'
    cluster.replicas.start('a')
    await cluster.add('second')
    await cluster.caughtUp()
  })

  expect(cluster.lineages).toHaveLength(1)
})

test('a member that has crashed uploads at once from another machine, and supersedes only later', async () => {
  const cluster = new ArchivedCluster({}, alone)
  let old = ''
  let whileHeld: string[] = []

  await cluster.play(async () => {
    old = await begin(cluster)
    cluster.site = 'elsewhere'
    await crashAllAndWrite(cluster)
    await cluster.pass(untilRenewed)
    whileHeld = await aliveNames(cluster)

    await cluster.replicas.sleep(leaseMs)
    await cluster.pass(untilRenewed)
  })

  expect(whileHeld).toHaveLength(2)
  expect(await aliveNames(cluster)).toEqual(whileHeld.filter((name) => name !== old))
})

test('a copy leaves the lineage of a running cluster alone, even after that has stopped', async () => {
  const cluster = new ArchivedCluster({}, alone)
  let before = cluster.survey

  await cluster.play(async () => {
    const production = await begin(cluster)
    before = cluster.survey
    cluster.site = 'staging'
    await crashAllAndWrite(cluster)

    renewAs('home-a', cluster, production)
    await cluster.replicas.sleep(leaseMs)
    await cluster.pass(untilRenewed)
  })

  expect(surveyOf(cluster.store.contents, before.lineage).listing).toEqual(before.listing)
  expect(await aliveNames(cluster)).toEqual(cluster.lineages)
  expect(cluster.warnings).toContainEqual(expect.stringContaining('lease is held elsewhere'))
})

test('a leader whose lease another cluster has taken continues in a new lineage', async () => {
  const cluster = new ArchivedCluster({}, alone)

  await cluster.play(async () => {
    renewAs('staging-a', cluster, await begin(cluster))
    await cluster.pass(untilRenewed + 3000)
  })

  expect(await aliveNames(cluster)).toHaveLength(2)
})

test('an idle cluster that was superseded while its lease was expired is alive again', async () => {
  const cluster = new ArchivedCluster({}, alone)
  const { store, replicas } = cluster
  let parent = ''

  await cluster.play(async () => {
    parent = await begin(cluster)
    const index = cluster.survey.end?.index ?? 0
    store.condition = 'down'
    await replicas.sleep(leaseMs)

    const rehearsal = new WrittenLineage(store.contents)
    rehearsal.snapshot(2)
    await putParent(store.contents, { lineage: rehearsal.name, parent, index }, {})
    store.condition = 'working'
    await cluster.pass(untilRenewed + 3000)
  })

  expect(await aliveNames(cluster)).toContain(parent)
})

test('a shorter `keep` deletes nothing until it is confirmed', async () => {
  const cluster = new ArchivedCluster({}, alone)
  const hasKept: boolean[] = []

  await cluster.play(async () => {
    const lineage = await begin(cluster)
    const oldest = cluster.survey.listing.snapshots[0]?.key ?? ''
    const writeForAWhile = async (): Promise<void> => {
      for (let note = 0; note < 4; note++) {
        await cluster.add('x'.repeat(5000))
        await cluster.pass(2500)
      }
      hasKept.push(cluster.store.contents.objects.has(oldest))
    }

    cluster.settings = { keepMs: 1000 }
    await crashAllAndWrite(cluster)
    await writeForAWhile()

    await shortenKeep(cluster.store.contents, lineage, 1000, {})
    await writeForAWhile()
  })

  expect(hasKept).toEqual([true, false])
  expect(cluster.warnings).toContainEqual(expect.stringContaining('synod replicate archive keep simulated: 1s'))
})
