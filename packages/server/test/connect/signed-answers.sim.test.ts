import { setTimeout as sleep } from 'node:timers/promises'
import { missingOutcome, readCommandBatch, readQueryBatch } from 'synod/internal/machine'
import { overviewQuery } from 'synod/internal/replicate'
import type { Overview } from 'synod/internal/replicate'
import { expect, test } from 'vitest'
import { rejected, unknown } from '../fixtures/ledger.ts'
import { answerOf, keyOf, serveQuestions, type Asked } from '../fixtures/mock-member.ts'
import { connectAs, hostOf, withJournal } from '../fixtures/signed-journal.ts'

// Goal: a client with `signing` draws the right conclusion from each combination of signed answers. It believes an
// answer once two of the four members have signed it. Method: all four members are mocks that follow a script.
// `connectAs('alice', 'abcd')` is a client that knows the keys of members a to d. Its calls reach a member as
// "questions", each about a batch of commands or of queries.

/** Says how the given mock member reacts to a question from the client. */
type Script = (member: string, asked: Asked) => void

/** An overview tells the client the cluster's voters and their keys, as of log index `index`. */
function overviewOf(members: string, index: number, commands = 0): string {
  const voters = members.split('').map((name) => ({ name, key: keyOf(name) }))
  const overview: Overview = { cluster: 'own', index, commands, position: '0000000000000000-00000000', voters }
  return JSON.stringify(overview)
}

/** Sends an answer that `member` has signed, with one field for each call in the question. */
function answer(member: string, asked: Asked, fields: readonly string[], cluster = 'own'): void {
  asked.send('result', answerOf(member, cluster, asked.question, fields))
}

/** Answers a batch of queries: with the overview if that is asked for, and with 1 for any other query. */
function answerQueries(member: string, asked: Asked, overview = overviewOf('abcd', 1), cluster = 'own'): void {
  const fields = readQueryBatch(asked.question.text).map((query) => (query === overviewQuery ? overview : '1'))
  answer(member, asked, fields, cluster)
}

/** Runs the scenario in a simulation that has no real members (''), but four mocks that follow the script. */
async function withMocks(script: Script, scenario: () => Promise<void>): Promise<void> {
  await withJournal('', async (world) => {
    for (const member of 'abcd') {
      const status = { member, leader: 'a', addresses: {} }
      const serve = async (): Promise<void> =>
        serveQuestions(
          8000,
          () => status,
          (asked) => script(member, asked),
        )
      await world.process(hostOf(member), serve)
    }

    await scenario()
  })
}

test('a signed command ends as Unknown at a timeout, an abort or a close, whatever members say without a signature', async () => {
  const script: Script = (member, asked) => {
    if (asked.question.about === 'queries') return answerQueries(member, asked)
    asked.send('error', '{"name":"Rejected","message":"no","detail":{"code":"thrown"}}')
  }

  await withMocks(script, async () => {
    const client = connectAs('alice', 'abcd', { timeout: 1000 })

    await expect(client.commands.append('late')).rejects.toMatchObject(unknown('timeout'))
    await expect(client.commands.append('aborted', { signal: AbortSignal.timeout(300) })).rejects.toMatchObject(
      unknown('aborted'),
    )

    setTimeout(() => void client.close(), 300)
    await expect(client.commands.append('closed')).rejects.toMatchObject(unknown('stopping'))
  })
})

// A client needs an overview before it signs its first command. These mocks never answer, so it gets none.
test('a command that was never signed is Rejected, and the client then stops asking', async () => {
  const questions: Asked[] = []

  await withMocks(
    (_, asked) => void questions.push(asked),
    async () => {
      const { commands } = connectAs('alice', 'abcd', { timeout: Infinity })

      const signal = AbortSignal.timeout(1000)
      await expect(commands.append('aborted', { signal })).rejects.toMatchObject(rejected('aborted'))
      await sleep(1000)

      // A question in flight would keep the process alive.
      expect(questions.length).toBeGreaterThan(0)
      expect(questions.filter(({ isCancelled }) => !isCancelled)).toEqual([])
    },
  )
})

test('an overview that arrives after a newer one does not bring a removed member back', async () => {
  const delayed: (() => void)[] = []
  // 'before': answers with the old overview are held back. 'after': the new overview has e in place of d. 'lying': only
  // c and the removed d answer, which must not be enough.
  let step: 'before' | 'after' | 'lying' = 'before'

  const script: Script = (member, asked) => {
    if (asked.question.about !== 'queries') return
    if (step === 'before') delayed.push(() => answerQueries(member, asked, overviewOf('abcd', 1)))
    else if (step === 'after') answerQueries(member, asked, overviewOf('abce', 2))
    else if (member === 'c' || member === 'd') answerQueries(member, asked)
  }

  await withMocks(script, async () => {
    const client = connectAs('alice', 'abcd', { timeout: 1000 })
    const first = client.queries.count()
    await sleep(100)

    // Each subscription asks for an overview.
    step = 'after'
    client.subscribe()
    await sleep(50)
    for (const send of delayed) send()
    await first

    step = 'lying'
    await expect(client.queries.count()).rejects.toMatchObject(rejected('no-leader'))
  })
})

test('answers of another cluster do not count, although its members have the same keys', async () => {
  let cluster = 'own'

  await withMocks(
    (member, asked) => answerQueries(member, asked, overviewOf('abcd', 1), cluster),
    async () => {
      // This client is told which cluster to expect.
      const pinned = connectAs('alice', 'abcd', { cluster: 'wanted' })
      await expect(pinned.queries.count()).rejects.toThrow('it belongs to cluster own, not to wanted')

      // This client expects the cluster that has answered first.
      const { queries } = connectAs('alice')
      await queries.count()
      cluster = 'restored'
      await expect(queries.count()).rejects.toThrow('it belongs to cluster restored, not to own')
    },
  )
})

test('a client that the members have forgotten gets Unknown once, and then continues', async () => {
  // The members have forgotten every client that began before this many commands. A batch says in `since` when its
  // client began, and the members answer `missingOutcome` if that is too long ago. Otherwise the result is 7.
  let horizon = 0

  const script: Script = (member, asked) => {
    if (asked.question.about === 'queries') return answerQueries(member, asked, overviewOf('abcd', horizon, horizon))
    const { since } = readCommandBatch(asked.question.text).head
    answer(member, asked, [since < horizon ? missingOutcome : '7'])
  }

  await withMocks(script, async () => {
    const { commands } = connectAs('alice')
    expect(await commands.append('first')).toBe(7)

    horizon = 100_000
    await expect(commands.append('too old')).rejects.toMatchObject(unknown('forgotten'))
    expect(await commands.append('next')).toBe(7)
  })
})

test('members of an earlier release are named as the obstacle', async () => {
  await withMocks(
    (_, asked) => asked.refuse('a message has an unknown type or invalid fields'),
    async () => {
      const failure = await connectAs('alice')
        .commands.append('')
        .catch((error: unknown) => error)

      expect(failure).toMatchObject(rejected('denied'))
      expect(String(failure)).toContain('its Synod release may be too old')
    },
  )
})

test('wrong public keys are named as the obstacle', async () => {
  await withMocks(
    // Member A has another key than the a that the client knows.
    (member, asked) => answerQueries(member.toUpperCase(), asked),
    async () => expect(connectAs('alice').commands.append('')).rejects.toThrow('check `signing.publicKeys`'),
  )
})

test('many large commands wait for their turns, and do not end the connections', async () => {
  const batches: Asked[] = []
  const script: Script = (member, asked) => {
    if (asked.question.about === 'queries') answerQueries(member, asked)
    else if (member === 'a') batches.push(asked)
  }

  await withMocks(script, async () => {
    const client = connectAs('alice')
    const calls = Array.from({ length: 5 }, async () => client.commands.append('x'.repeat(3 * 2 ** 20)))

    // A client stops sending once it has 8 MiB in flight. The mocks never answer, so only three commands are sent.
    await sleep(500)
    expect(batches.length).toBe(3)

    await client.close()
    await Promise.allSettled(calls)
  })
})
