import { setTimeout as sleep } from 'node:timers/promises'
import { connect, Rejected, Unknown, type CallOptions } from 'synod'
import { check, Recorder, type Model } from 'synod/internal/history'
import { expect, test } from 'vitest'
import type { World } from '../../src/simulation/world.ts'
import { Conspiracy, Liar, liarPorts, pick } from '../fixtures/liars.ts'
import { addressesOf, hostOf, signingOf, withJournal } from '../fixtures/signed-journal.ts'
import type { journal, JournalClient, JournalCluster, JournalEntry } from '../fixtures/signed-journal.ts'

// Goal: f Byzantine members ("liars") can neither mislead nor stop a client with `signing`. Method: Alice and Bob
// append entries, count them and subscribe. In the calm rounds only the liars misbehave, and every call must get its
// outcome. Then correct members and links fail too, and callers give up. Set LIAR_SEEDS to run more seeds. A set of
// members is a string with one letter for each, such as 'abcd'.

type Operation = 'append' | 'count'

/** The model for the linearizability check. Both operations return the number of entries before them. */
const counter: Model<Operation, number, number> = {
  name: 'journal',
  initial: 0,
  step(count, operation, result) {
    if (result !== undefined && result !== count) return undefined
    return operation === 'append' ? count + 1 : count
  },
  isPure: (operation) => operation === 'count',
  isPast: (count, result) => result < count,
  encode: String,
  describe: (operation, result) => `${operation} → ${result ?? '?'}`,
}

const authors = ['alice', 'bob']
const callersPerAuthor = 2
const calmRounds = 8
const faultTypes = ['crash', 'power-failure', 'pause', 'partition', 'half-open', 'drop-outgoing'] as const

type Response = number | Rejected | Unknown

/** What the clients of one run have done and seen. */
class Observations {
  readonly recorder = new Recorder<Operation, number>(counter.name)
  /** By the text of the entry. */
  readonly appends = new Map<string, { readonly author: string; readonly response: Response }>()
  private calls = 0

  /**
   * Makes one random call. Returns a description of its failure, or undefined if it has succeeded or was rightly
   * rejected: the machine throws for an entry that starts with "bad".
   */
  async call(author: string, client: JournalClient, options?: CallOptions): Promise<string | undefined> {
    const callId = `${author} ${++this.calls}`
    const operation = pick(['append', 'append', 'count'] as const)
    const text = Math.random() < 0.15 ? `bad ${callId}` : callId

    this.recorder.invoke(callId, performance.now(), operation)
    const calling =
      operation === 'append' ? client.commands.append(text, options) : client.queries.count(undefined, options)
    const response = await calling.catch(asResponse)
    this.record(callId, response)
    if (operation === 'append') this.appends.set(text, { author, response })

    const isExpected = typeof response === 'number' || (text.startsWith('bad') && response.message === 'a bad entry')
    return isExpected ? undefined : `${operation} of ${callId}: ${String(response)}`
  }

  private record(callId: string, response: Response): void {
    const now = performance.now()

    if (response instanceof Rejected) this.recorder.rejected(callId, now, response.message)
    else if (response instanceof Unknown) this.recorder.unknown(callId, now, response.message)
    else this.recorder.ok(callId, now, response)
  }
}

function asResponse(error: unknown): Rejected | Unknown {
  if (error instanceof Rejected || error instanceof Unknown) return error
  throw error
}

/** Starts all members. A liar takes part in PBFT correctly, but mocks in front of it lie to the clients. */
async function startMembers(cluster: JournalCluster, members: string, liars: string): Promise<Conspiracy> {
  const correct = members.replaceAll(new RegExp(`[${liars}]`, 'g'), '')
  const primary = (): string => [...cluster.members].find(([, member]) => member.leads)?.[0] ?? 'a'
  const conspiracy = new Conspiracy(liars, correct, primary)

  for (const name of correct) cluster.start(name, members)
  for (const name of liars) {
    cluster.start(name, members, {
      clientPort: liarPorts.real,
      main: async (member) => {
        const liar = new Liar(name, member, conspiracy)
        liar.start()
        void liar.keepConnected()
      },
    })
  }

  await cluster.untilReady(members)
  return conspiracy
}

/**
 * The liars' addresses come first, so that a client prefers them. Each liar also listens at a second address, where it
 * tries to have its response counted twice.
 */
function connectThroughLiars(author: string, { liars, correct }: Conspiracy, timeout: number): JournalClient {
  const addresses = [...addressesOf(liars), ...addressesOf(liars, liarPorts.second), ...addressesOf(correct)]

  return connect<typeof journal>(addresses, { signing: signingOf(author, liars + correct), timeout })
}

/** Collects the events until the client is closed. An error counts as the last one. */
async function readEvents(client: JournalClient, events: unknown[]): Promise<void> {
  try {
    for await (const { event } of client.subscribe()) events.push(event)
  } catch (error) {
    events.push(error)
  }
}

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

async function injectFaultsUntil(end: number, world: World, correct: string): Promise<void> {
  while (performance.now() < end) {
    const type = pick(faultTypes)
    const duration = Math.ceil(3000 * Math.random())

    world.inject(type, hostOf(pick(correct)), type === 'drop-outgoing' ? { duration, peer: 'test' } : { duration })
    await sleep(3000 * Math.random())
  }
}

/** Checks the journal's final entries against what the clients were told, and that their history is linearizable. */
function checkEntries(entries: readonly JournalEntry[], { appends, recorder }: Observations): void {
  const texts = entries.map(({ text }) => text)
  expect(texts, 'an entry was applied twice').toEqual([...new Set(texts)])

  for (const { text, author } of entries) expect(author, `the signer of "${text}"`).toBe(appends.get(text)?.author)
  for (const [text, { response }] of appends) {
    if (response instanceof Unknown) continue
    const expected = response instanceof Rejected ? -1 : response
    expect(texts.indexOf(text), `the place of "${text}", which got ${String(response)}`).toBe(expected)
  }

  expect(check(recorder.history(), counter)).toMatchObject({ outcome: 'linearizable' })
}

interface Setup {
  readonly members: string
  readonly liars: string
  /** How long correct members and links fail, after the calm rounds. */
  readonly faultsMs: number
}

async function scenario(world: World, cluster: JournalCluster, { members, liars, faultsMs }: Setup): Promise<void> {
  const conspiracy = await startMembers(cluster, members, liars)
  const observations = new Observations()
  const clients = authors.map((author) => ({ author, client: connectThroughLiars(author, conspiracy, 3000) }))
  const callers = clients.flatMap((caller) => Array.from({ length: callersPerAuthor }, () => caller))

  // The reader must see every event, so its subscription must begin before anybody appends. A client's own commands
  // wait for its subscription, so send one that changes nothing (`reflect`), and wait for the result.
  const events: unknown[] = []
  const reader = connectThroughLiars('alice', conspiracy, 60_000)
  const reading = readEvents(reader, events)
  await reader.commands.reflect('subscribed')

  await Promise.all(callers.map(async ({ author, client }) => callCalmly(observations, author, client)))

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

  checkEntries(entries, observations)
  expect(events.slice(0, entries.length)).toEqual(entries.map(({ text }) => text))
  expect(events.filter((event) => !observations.appends.has(String(event)))).toEqual([])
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
// liars. Seed 1, which runs by default, has only the calm rounds.
test.each(seeds.filter((seed) => seed % 8 === 1))('two liars among seven mislead no client (seed %i)', async (seed) => {
  await expectTrueResponses(seed, {
    members: 'abcdefg',
    liars: seed % 16 === 1 ? 'ac' : 'fg',
    faultsMs: seed === 1 ? 0 : 6000,
  })
})
