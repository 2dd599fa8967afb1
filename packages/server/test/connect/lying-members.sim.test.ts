import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { World } from '../../src/simulation/world.ts'
import { connectThroughLiars, startWithLiars } from '../fixtures/connect/cluster-with-liars.ts'
import { checkEntries, Observations } from '../fixtures/connect/journal-observations.ts'
import { pick } from '../fixtures/liars.ts'
import { hostOf, withJournal } from '../fixtures/signed-journal.ts'
import type { JournalClient, JournalCluster } from '../fixtures/signed-journal.ts'

// Goal: f Byzantine members ("liars") can neither mislead nor stop a client with `signing`. Method: Alice and Bob
// append entries to a simulated PBFT journal, count them and subscribe. Set LIAR_SEEDS to run more seeds. A set of
// members is a string with one letter for each, such as 'abcd'.

const authors = ['alice', 'bob']
const callersPerAuthor = 2
const calmRounds = 8
const faultTypes = ['crash', 'power-failure', 'pause', 'partition', 'half-open', 'drop-outgoing'] as const

/** Collects the events until the client is closed. An error counts as the last one. */
async function readEvents(client: JournalClient, events: unknown[]): Promise<void> {
  try {
    for await (const { event } of client.subscribe()) events.push(event)
  } catch (error) {
    events.push(error)
  }
}

/** Makes a few random calls, each of which must get its outcome. */
async function callCalmly(observations: Observations, author: string, client: JournalClient): Promise<void> {
  for (let round = 0; round < calmRounds; round++) {
    const failure = await observations.call(author, client)
    expect(failure, 'a call failed while only the liars misbehaved').toBeUndefined()
    await sleep(100 * Math.random())
  }
}

/** Makes random calls until the time `end`, and aborts some of them almost at once. */
async function callUntil(end: number, observations: Observations, author: string, client: JournalClient) {
  while (performance.now() < end) {
    const options = Math.random() < 0.15 ? { signal: AbortSignal.timeout(Math.floor(15 * Math.random())) } : {}
    await observations.call(author, client, options)
    await sleep(1500 * Math.random())
  }
}

/** Injects random faults into the correct members and their links. The clients' host is called `test`. */
async function injectFaultsUntil(end: number, world: World, correct: string): Promise<void> {
  while (performance.now() < end) {
    const type = pick(faultTypes)
    const duration = Math.ceil(3000 * Math.random())

    world.inject(type, hostOf(pick(correct)), type === 'drop-outgoing' ? { duration, peer: 'test' } : { duration })
    await sleep(3000 * Math.random())
  }
}

interface Setup {
  readonly members: string
  readonly liars: string
  /** How long correct members and links fail, after the phase in which only the liars misbehave. */
  readonly faultsMs: number
}

async function scenario(world: World, cluster: JournalCluster, { members, liars, faultsMs }: Setup): Promise<void> {
  const conspiracy = await startWithLiars(cluster, members, liars)
  // This makes the random calls, and records their responses.
  const observations = new Observations()
  const clients = authors.map((author) => ({
    author,
    client: connectThroughLiars(author, conspiracy, { timeout: 3000 }),
  }))
  const callers = clients.flatMap((caller) => Array.from({ length: callersPerAuthor }, () => caller))

  // The reader must see every event, so its subscription must begin before anybody appends. A client's own commands
  // wait for its subscription, so send one that changes nothing (`reflect`), and wait for the result.
  const events: unknown[] = []
  const reader = connectThroughLiars('alice', conspiracy, { timeout: 60_000 })
  const reading = readEvents(reader, events)
  await reader.commands.reflect('subscribed')

  // First, only the liars misbehave.
  await Promise.all(callers.map(async ({ author, client }) => callCalmly(observations, author, client)))

  // Then correct members and links fail too, and callers give up.
  const end = performance.now() + faultsMs
  const calling = callers.map(async ({ author, client }) => callUntil(end, observations, author, client))
  await Promise.all([injectFaultsUntil(end, world, conspiracy.correct), ...calling])
  await world.heal()
  await cluster.untilReady(members)

  // A command with an unknown outcome may still be applied after this query, so there may be more events than entries.
  const entries = await reader.queries.all()
  expect(entries, 'the result of the query').toEqual(expect.any(Array))

  const until = performance.now() + 30_000
  while (events.length < entries.length && performance.now() < until) await sleep(100)
  await reader.close()
  await reading

  // No entry is forged or applied twice, every response was true, and the history is linearizable.
  checkEntries(entries, observations)
  expect(events.slice(0, entries.length)).toEqual(entries.map(({ text }) => text))
  const forgedEvents = events.filter((event) => !observations.appends.has(String(event)))
  expect(forgedEvents).toEqual([])
}

async function expectTrueResponses(seed: number, setup: Setup): Promise<void> {
  // The scenario starts the members itself.
  const noMembers = ''
  await withJournal(noMembers, async (world, cluster) => scenario(world, cluster, setup), { seed })
}

const seeds = Array.from({ length: Number(process.env['LIAR_SEEDS'] ?? 2) }, (_, index) => index + 1)

test('one liar among four members neither misleads nor stops a client', async () => {
  await expectTrueResponses(1, { members: 'abcd', liars: 'd', faultsMs: 0 })
})

// The liar changes with the seed. With seed 1 it is member a, the first primary.
test.each(seeds)('one liar misleads no client while correct members and links fail (seed %i)', async (seed) => {
  await expectTrueResponses(seed, { members: 'abcd', liars: 'abcd'.charAt((seed - 1) % 4), faultsMs: 6000 })
})

// Seven members are slow to simulate, so only the seeds 1, 9, 17 and so on run, and alternate between two pairs of
// liars. With seed 1, which runs by default, only the liars misbehave.
test.each(seeds.filter((seed) => seed % 8 === 1))('two liars among seven mislead no client (seed %i)', async (seed) => {
  await expectTrueResponses(seed, {
    members: 'abcdefg',
    liars: seed % 16 === 1 ? 'ac' : 'fg',
    faultsMs: seed === 1 ? 0 : 6000,
  })
})
