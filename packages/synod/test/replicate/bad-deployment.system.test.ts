import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { collections, table, type Replicated, type ReplicateOptions } from '../../src/api/index.ts'
import { ComparisonRequests } from '../../src/replicate/agreement/comparison-requests.ts'
import { sqlite } from '../../src/sqlite/index.ts'
import { LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Goal: a deployment that changes what a command does stops at the first member, and can be rolled back. Method: members
// on real files add up prices. The new code rounds them differently.
//
// `cluster.options(node, members)` gives the options of member `node`, in a cluster with one member for each letter of
// `members`.

type Options = ReplicateOptions<unknown, number, unknown, unknown>
type Round = (price: number) => number

/** For each kind of state, a machine that adds a rounded price to a total, and returns the total. */
const kinds = {
  plain: (round) => ({ initial: () => 0, apply: (total, price) => Number(total) + round(price) }),
  collections: (round) =>
    collections({ sums: table<string, number>() }, ({ sums }, price: number) => {
      sums.set('total', (sums.get('total') ?? 0) + round(price))
      return sums.get('total')
    }),
  sqlite: (round) =>
    sqlite({
      migrations: ['CREATE TABLE t (n INTEGER); INSERT INTO t VALUES (0)'],
      apply: (db, price: number) => db.prepare('UPDATE t SET n = n + ? RETURNING n').get(round(price))?.['n'],
    }),
} satisfies Record<string, (round: Round) => Options['machine']>

/** Collects the types of a member's events until it stops, which it must do with an error. */
async function eventTypesOf(member: Pick<Replicated<unknown, number, unknown>, 'events'>): Promise<string[]> {
  const types: string[] = []
  const events = async (): Promise<void> => {
    for await (const { type } of member.events()) types.push(type)
  }

  await expect(events()).rejects.toThrow('this member has stopped')
  return types
}

/** Keeps all members from asking for a comparison of their states, until the result is disposed of. */
function holdComparisons(): Disposable {
  const spies = new DisposableStack()
  spies.use(vi.spyOn(ComparisonRequests.prototype, 'checkSoon').mockReturnValue())
  spies.use(vi.spyOn(ComparisonRequests.prototype, 'checkSoonIfIdle').mockReturnValue())
  return spies
}

test.each(['plain', 'collections', 'sqlite'] as const)(
  '%s: a member with changed code stops before it is ready, and runs again with the previous code',
  async (kind) => {
    const cluster = await LocalCluster.create()
    const start = async (node: string, round: Round) =>
      cluster.start({ ...cluster.options(node, 'abc'), machine: kinds[kind](round) })
    const [a, , c] = await Promise.all([start('a', Math.floor), start('b', Math.floor), start('c', Math.floor)])
    await c.propose(1)
    await c.close()

    // While c is down, the others round this price to 2. Its changed code will make it 3.
    await a.propose(2.5)

    const changed = await start('c', Math.round)
    const readOutcome = changed.read().then(
      () => 'served',
      (error: unknown) => String(error),
    )

    expect(await eventTypesOf(changed)).not.toContain('ready')
    expect(await readOutcome).toContain('Rejected')
    expect((await changed.closed)?.message).toContain('start it with the previous code')

    // The previous code arrives at 1 + 2, like the others.
    const rolledBack = await start('c', Math.floor)
    expect(await rolledBack.propose(0)).toBe(3)
  },
)

test('a member with changed code saves nothing while it waits for a majority to judge its state', async () => {
  const cluster = await LocalCluster.create()
  const start = async (node: string, round: Round) =>
    cluster.start({ ...cluster.options(node, 'abc'), machine: kinds.sqlite(round) })

  {
    // If b reported its state before it stopped, the log would hold a majority against c, which would not wait at all.
    using _ = holdComparisons()
    const [a, b, c] = await Promise.all([start('a', Math.floor), start('b', Math.floor), start('c', Math.floor)])
    // A member that became ready only after the first command would need a comparison.
    await Promise.all([a, b, c].map(async (member) => member.read()))

    // Members also report unasked, after 1, 2 and 4 commands. So the disputed command must be the third.
    await c.propose(1)
    await c.propose(0)
    await c.close()

    // Only a and b round this price, to 2. Then b stops, so that a alone will contradict the changed code of c.
    await a.propose(2.5)
    await b.close()
  }

  const changedRound = vi.fn<Round>(Math.round)
  const changed = await start('c', changedRound)
  await vi.waitFor(() => expect(changedRound).toHaveBeenCalledWith(2.5), { timeout: 20_000 })
  // A member normally saves its database 50 ms after a command. That timer runs in this process, and so fires first.
  expect(await Promise.race([changed.closed, sleep(500, 'waiting')])).toBe('waiting')

  // With b, there is a majority against c.
  await start('b', Math.floor)
  expect((await changed.closed)?.message).toContain('start it with the previous code')

  // The previous code arrives at 1 + 2, which it could not if the wrong total had been saved.
  const rolledBack = await start('c', Math.floor)
  expect(await rolledBack.propose(0)).toBe(3)
})

test('a divergence names the runtimes if they differ', async () => {
  const cluster = await LocalCluster.create()
  const { node } = process.versions
  const setNode = (value: string): unknown => Object.defineProperty(process.versions, 'node', { value })
  onTestFinished(() => void setNode(node))

  const [a] = await Promise.all([
    cluster.start(cluster.options('a', 'abc')),
    cluster.start(cluster.options('b', 'abc')),
  ])

  // Member c claims another runtime, and rounds the price, which the default machine of a and b does not.
  setNode('99.0.0')
  const c = await cluster.start({ ...cluster.options('c', 'abc'), machine: kinds.plain(Math.round) })
  await a.propose(2.5)

  expect((await c.closed)?.message).toContain(`runs on Node.js 99.0.0, but a runs on Node.js ${node}`)
})

test('a member that is outvoted names those with other code', async () => {
  const cluster = await LocalCluster.create()
  const right = { initial: () => 0, apply: (total: unknown, price: number) => Number(total) + price }
  const wrong = { initial: () => 0, apply: (total: unknown, price: number) => Number(total) + 2 * price }
  const start = async (node: string, machine: Options['machine']) =>
    cluster.start({ ...cluster.options(node, 'abc'), machine })
  const [a, , c] = await Promise.all([start('a', wrong), start('b', wrong), start('c', right)])

  await a.propose(1)

  expect((await c.closed)?.message).toContain('the code of the machine differs from that on a and b')
})
