import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { answerQueries, withMocks, type Script } from '../fixtures/connect/signing-mocks.ts'
import { rejected } from '../fixtures/ledger.ts'
import { connectAs } from '../fixtures/signed-journal.ts'

// Goal: a client with `signing` believes an answer only once two current members of its own cluster have signed it.
// Method: members a to d are mocks that follow a script, and `connectAs('alice')` is a client that knows their keys.
// Its calls reach a member as "questions", each about a batch of commands or of queries. `answerQueries` signs an
// answer to the latter, including the "overview" from which a client learns the cluster's voters.

test('an overview that arrives after a newer one does not bring a removed member back', async () => {
  // Between these two log indexes, e has replaced d.
  const oldState = { voters: 'abcd', index: 1 }
  const newState = { voters: 'abce', index: 2 }
  const heldBack: (() => void)[] = []

  let phase: 'delay the old overview' | 'send the new overview' | 'only c and d answer' = 'delay the old overview'
  const script: Script = (member, asked) => {
    if (asked.question.about !== 'queries') return
    const answerWith = (state: typeof oldState): void => answerQueries(member, asked, { state })

    if (phase === 'delay the old overview') heldBack.push(() => answerWith(oldState))
    else if (phase === 'send the new overview') answerWith(newState)
    else if (member === 'c' || member === 'd') answerWith(oldState)
  }

  await withMocks(script, async () => {
    // The client's first call asks for an overview.
    const client = connectAs('alice', 'abcd', { timeout: 1000 })
    const first = client.queries.count()
    await sleep(100)

    // Each subscription asks for an overview, so the client learns that e has replaced d. Then the old one arrives.
    phase = 'send the new overview'
    client.subscribe()
    await sleep(50)
    for (const send of heldBack) send()
    await first

    // The removed member's signature does not count, so these two answers are not enough.
    phase = 'only c and d answer'
    await expect(client.queries.count()).rejects.toMatchObject(rejected('no-leader'))
  })
})

test('answers of another cluster do not count, although its members have the same keys', async () => {
  let cluster = 'own'
  const script: Script = (member, asked) => answerQueries(member, asked, { cluster })

  await withMocks(script, async () => {
    // This client is told which cluster to expect.
    const pinned = connectAs('alice', 'abcd', { cluster: 'wanted' })
    await expect(pinned.queries.count()).rejects.toThrow('it belongs to cluster own, not to wanted')

    // This client expects the cluster that has answered first.
    const { queries } = connectAs('alice')
    await queries.count()
    cluster = 'restored'
    await expect(queries.count()).rejects.toThrow('it belongs to cluster restored, not to own')
  })
})

test('the error says so if the members run an earlier release', async () => {
  // This is how a release without signed calls responds to a question.
  const script: Script = (_, asked) => asked.refuse('a message has an unknown type or invalid fields')

  await withMocks(script, async () => {
    const { commands } = connectAs('alice')

    const failure = await commands.append('').catch((error: unknown) => error)

    expect(failure).toMatchObject(rejected('denied'))
    expect(String(failure)).toContain('its Synod release may be too old')
  })
})

test('the error says so if the client has the wrong public keys', async () => {
  // Keys are derived from names, so a member that signs as A has another key than the a that the client knows.
  const script: Script = (member, asked) => answerQueries(member.toUpperCase(), asked)

  await withMocks(script, async () => {
    const { commands } = connectAs('alice')

    await expect(commands.append('')).rejects.toThrow('check `signing.publicKeys`')
  })
})
