import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { World } from '../../src/simulation/world.ts'
import { connectThroughLiars, startWithLiars } from '../fixtures/connect/cluster-with-liars.ts'
import { checkEntries, Observations } from '../fixtures/connect/journal-observations.ts'
import {
  callExpectingOutcomes,
  callUntil,
  injectFaultsUntil,
  readEvents,
} from '../fixtures/connect/journal-workload.ts'
import { withJournal } from '../fixtures/signed-journal.ts'
import type { JournalCluster } from '../fixtures/signed-journal.ts'

// Goal: f Byzantine members ("liars") can neither mislead nor stop a client with `signing`. Method: Alice and Bob
// append entries to a simulated PBFT journal, count them and subscribe. Set LIAR_SEEDS to run more seeds. A set of
// members is a string with one letter for each, such as 'abcd'.

const authors = ['alice', 'bob']

interface Setup {
  readonly members: string
  readonly liars: string
  /** How many calls each caller makes while only the liars misbehave. */
  readonly calls: number
  /** How long correct members and links fail, after the phase in which only the liars misbehave. */
  readonly faultsMs: number
}

async function scenario(
  world: World,
  cluster: JournalCluster,
  { members, liars, calls, faultsMs }: Setup,
): Promise<void> {
  // `conspiracy` stands for the liars, who act together. `conspiracy.correct` names the other members.
  const conspiracy = await startWithLiars(cluster, members, liars)
  // This records the response to each call of the authors. Each author has one client, which several callers share.
  const observations = new Observations()
  const clients = authors.map((author) => ({
    author,
    client: connectThroughLiars(author, conspiracy, { timeout: 3000 }),
  }))
  // Seven members are slow to simulate, so they get fewer calls.
  const callersPerAuthor = members.length === 4 ? 2 : 1
  const callers = clients.flatMap((caller) => Array.from({ length: callersPerAuthor }, () => caller))

  // The reader must see every event, so its subscription must begin before anybody appends. A client's own commands
  // wait for its subscription, so send one that changes nothing (`reflect`), and wait for the result.
  const events: unknown[] = []
  const reader = connectThroughLiars('alice', conspiracy, { timeout: 60_000 })
  const reading = readEvents(reader, events)
  await reader.commands.reflect('subscribed')

  // First, only the liars misbehave.
  await Promise.all(
    callers.map(async ({ author, client }) => callExpectingOutcomes(calls, observations, author, client)),
  )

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

const seeds = Array.from({ length: Number(process.env['LIAR_SEEDS'] ?? 1) }, (_, index) => index + 1)

test('one liar among four members neither misleads nor stops a client', async () => {
  await expectTrueResponses(1, { members: 'abcd', liars: 'd', calls: 8, faultsMs: 0 })
})

// The liar changes with the seed. With seed 1 it is member a, the first primary.
test.each(seeds)('one liar misleads no client while correct members and links fail (seed %i)', async (seed) => {
  await expectTrueResponses(seed, { members: 'abcd', liars: 'abcd'.charAt((seed - 1) % 4), calls: 1, faultsMs: 6000 })
})

// Seven members are slow to simulate, so only every eighth seed runs: 1, 9, 17 and so on. The liars alternate between
// two pairs. With seed 1, which runs by default, only the liars misbehave.
const everyEighthSeed = seeds.filter((seed) => seed % 8 === 1)

test.each(everyEighthSeed)('two liars among seven mislead no client (seed %i)', async (seed) => {
  await expectTrueResponses(seed, {
    members: 'abcdefg',
    liars: seed % 16 === 1 ? 'ac' : 'fg',
    calls: 3,
    faultsMs: seed === 1 ? 0 : 6000,
  })
})
