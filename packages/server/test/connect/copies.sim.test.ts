import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'synod'
import { expect, test } from 'vitest'
import { addressesFrom, withDeployments, type Deployments } from '../fixtures/connect/local-replicas.ts'
import type { machine } from '../fixtures/ledger.ts'

// Goal: a copy of a volume at other addresses leaves the cluster that it came from alone, while members can still move.
// Method: simulated members of a ledger, whose command `add` appends an entry.

const recorded = addressesFrom(7000)
const elsewhere = addressesFrom(7100)

/** Starts production, copies c's directory to staging, writes once more, and stops c. */
async function copyAndStopC({ production, staging }: Deployments) {
  const { a, b, c } = await production.startAll(recorded)

  await a.commands.add('before the copy')
  production.copyTo(staging, 'c')
  await a.commands.add('after the copy')
  await sleep(1000)
  await c.close()
  return { a, b }
}

test('a current copy is refused while the original is down, and does not lock the original out', () =>
  withDeployments(async ({ production, staging }) => {
    const { a, c } = await production.startAll(recorded)
    await c.commands.add('before the copy')
    await c.close()
    production.copyTo(staging, 'c')

    const copy = await staging.start('c', elsewhere)

    await expect(copy.commands.add('from staging')).rejects.toMatchObject({ name: 'Rejected' })
    expect(staging.log).toMatch(/which the cluster has not recorded.*make-a-copy-for-staging/)
    const original = await production.start('c', recorded)
    await original.commands.add('from the original')
    expect(await a.queries.all()).toEqual(['before the copy', 'from the original'])
  }))

test('copies of two members form their own cluster, which the third original does not join', () =>
  withDeployments(async ({ production, staging }) => {
    const { a, b, c } = await production.startAll(recorded)
    await c.commands.add('before the copy')
    await Promise.all([a.close(), b.close()])
    production.copyTo(staging, 'a')
    production.copyTo(staging, 'b')

    const [copy] = await Promise.all([staging.start('a', elsewhere), staging.start('b', elsewhere)])
    await sleep(5000)
    await copy.commands.add('from staging')
    await sleep(5000)

    await production.start('a', recorded)
    await sleep(5000)
    expect(await c.queries.all()).toEqual(['before the copy'])
  }))

/** Starts production with a port for clients on each member, and copies the directories of b and c to staging. */
async function copyRunningCluster({ production, staging }: Deployments) {
  const [a] = await Promise.all([
    production.start('a', recorded, { clients: { listen: '127.0.0.1:8000' } }),
    production.start('b', recorded, { clients: { listen: '127.0.0.1:8001' } }),
    production.start('c', recorded, { clients: { listen: '127.0.0.1:8002' } }),
  ])
  await a.commands.add('before the copy')
  await sleep(6000)

  production.copyTo(staging, 'b')
  production.copyTo(staging, 'c')
  return a
}

test('the client of a copy does not fail over to the original cluster', () =>
  withDeployments(async (deployments) => {
    const a = await copyRunningCluster(deployments)
    await deployments.staging.start('c', elsewhere, { clients: { listen: '127.0.0.2:8002' } })
    const client = connect<typeof machine>(['127.0.0.2:8002'], { timeout: 5000 })

    await expect(client.commands.add('from staging')).rejects.toMatchObject({ name: 'Rejected' })

    expect(await a.queries.all()).toEqual(['before the copy'])
  }))

test('the client of two copies does not fail over to the third original', () =>
  withDeployments(async (deployments) => {
    const a = await copyRunningCluster(deployments)
    const [copyOfB] = await Promise.all([
      deployments.staging.start('b', elsewhere, { clients: { listen: '127.0.0.2:8001' } }),
      deployments.staging.start('c', elsewhere, { clients: { listen: '127.0.0.2:8002' } }),
    ])
    const client = connect<typeof machine>(['127.0.0.2:8002'], { timeout: 20_000 })
    await client.commands.add('with a quorum')

    await copyOfB.close()
    await sleep(10_000)
    await expect(client.commands.add('without a quorum')).rejects.toMatchObject({ name: 'Rejected' })

    expect(await a.queries.all()).toEqual(['before the copy'])
  }))

test('an older copy is repaired once the settings of its peers name its address', () =>
  withDeployments(async ({ production, staging }) => {
    const { a, b } = await copyAndStopC({ production, staging })
    const members = { ...recorded, c: elsewhere.c }
    await Promise.all([a.close(), b.close()])
    await Promise.all([production.start('a', members), production.start('b', members)])

    const firstStart = await staging.start('c', members)
    expect(await firstStart.closed).toMatchObject({ code: 'reverted' })
    const moved = await staging.start('c', members)
    await sleep(5000)

    expect(await moved.queries.all()).toEqual(['before the copy', 'after the copy'])
  }))

test('all members move in two rolling restarts, and the others serve during each restart', () =>
  withDeployments(async ({ production }) => {
    const running = await production.startAll(recorded)
    const written: string[] = []
    const restart = async (node: 'a' | 'b' | 'c', members: typeof recorded): Promise<void> => {
      await running[node].close()
      const entry = `without ${node} at ${members[node]}`
      await running[node === 'a' ? 'b' : 'a'].commands.add(entry)
      written.push(entry)

      running[node] = await production.start(node, members)
      expect(await running[node].queries.all()).toEqual(written)
    }

    for (const node of ['a', 'b', 'c'] as const) await restart(node, { ...elsewhere, [node]: recorded[node] })
    for (const node of ['a', 'b', 'c'] as const) await restart(node, elsewhere)

    expect(written).toHaveLength(6)
    expect(production.log).not.toContain('has not recorded')
  }))

test('volumes of different ages that were all restored at new addresses recover with consent', () =>
  withDeployments(async ({ production, staging: restored }) => {
    const originals = await production.startAll(recorded)
    for (const name of ['a', 'b', 'c']) {
      await originals.a.commands.add(`before the copy of ${name}`)
      await sleep(6000)
      production.copyTo(restored, name)
    }
    await Promise.all(Object.values(originals).map(async (member) => member.close()))

    const consent = { acceptRevertedMajority: 'new-site' }
    const { a, b, c } = await restored.startAll(elsewhere, consent)
    // The two older copies halt once.
    const halts = await Promise.race([Promise.all([a.closed, b.closed]), sleep(5000)])
    expect(halts).toMatchObject([{ code: 'reverted' }, { code: 'reverted' }])
    await Promise.all([restored.start('a', elsewhere, consent), restored.start('b', elsewhere, consent)])
    await sleep(10_000)

    expect(await c.queries.all()).toHaveLength(3)
  }))

test('an empty member that lists only itself founds no cluster until its old peers have stopped', () =>
  withDeployments(async ({ production, staging: emptyDisks }) => {
    const auto = { join: 'auto' } as const
    const shortList = { a: recorded.a }
    const first = await production.start('a', shortList, auto)
    const others = await Promise.all([production.start('b', recorded, auto), production.start('c', recorded, auto)])
    await sleep(5000)
    await first.close()
    // By now, the others pause for as long as they ever do between two attempts to connect.
    await sleep(10_000)

    const wiped = emptyDisks.start('a', shortList, auto).then(() => 'founded')

    expect(await Promise.race([wiped, sleep(20_000, 'waits')])).toBe('waits')
    expect(emptyDisks.log).toContain(`are dialing a (b at http://${recorded.b}, c at http://${recorded.c})`)

    await Promise.all(others.map(async (member) => member.close()))
    expect(await wiped).toBe('founded')
  }))

test('a member that reaches another deployment with the same cluster ID keeps running', () =>
  withDeployments(async ({ production, staging }) => {
    // Without `join: 'auto'`, equal options give equal IDs. Staging's c ends up at the address of production's c.
    const founders = await staging.startAll(recorded)
    await Promise.all(Object.values(founders).map(async (member) => member.close()))
    const { a, b, c } = await production.startAll(recorded)
    await c.close()

    await staging.startAll({ ...elsewhere, c: recorded.c })

    await a.commands.add('still serving')
    expect(await b.queries.all()).toEqual(['still serving'])
    expect(production.log).toContain('belongs to another cluster with the same ID')
    expect(production.log + staging.log).not.toContain('halted')
  }))
