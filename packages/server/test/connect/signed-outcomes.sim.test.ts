import { setTimeout as sleep } from 'node:timers/promises'
import { missingOutcome, readCommandBatch } from 'synod/internal/machine'
import { expect, test } from 'vitest'
import { answer, answerQueries, withMocks, type Script } from '../fixtures/connect/signing-mocks.ts'
import { rejected, unknown } from '../fixtures/ledger.ts'
import type { Asked } from '../fixtures/mock-member.ts'
import { connectAs } from '../fixtures/signed-journal.ts'

// A client with `signing` trusts no single member. It signs its commands, and believes only signed answers.
//
// Goal: without such answers, a command fails as `Unknown` if it may have been applied, and as `Rejected` otherwise.
// `unknown(code)` and `rejected(code)` match these errors.
//
// Method: members a to d are mocks that follow a script. Calls reach them as "questions", each about a batch of
// commands or of queries. `answer` responds with a signature, and `asked.send` without one. `answerQueries` signs an
// answer to queries, including the "overview" of the cluster that a client needs before it signs a command.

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
  const script: Script = (_, asked) => void questions.push(asked)

  await withMocks(script, async () => {
    const { commands } = connectAs('alice', 'abcd', { timeout: Infinity })

    const signal = AbortSignal.timeout(1000)
    await expect(commands.append('aborted', { signal })).rejects.toMatchObject(rejected('aborted'))
    await sleep(1000)

    // A question in flight would keep the process alive.
    expect(questions.length).toBeGreaterThan(0)
    expect(questions.filter(({ isCancelled }) => !isCancelled)).toEqual([])
  })
})

test('a client that the members have forgotten gets Unknown once, and then continues', async () => {
  // The members have forgotten every client that began before this many commands. A batch says in `since` when its
  // client began, and the members answer `missingOutcome` if that is too long ago. Otherwise the result is 7.
  let horizon = 0

  const script: Script = (member, asked) => {
    const state = { voters: 'abcd', index: horizon, commands: horizon }
    if (asked.question.about === 'queries') return answerQueries(member, asked, { state })
    const { since } = readCommandBatch(asked.question.text).head
    answer(member, asked, [since < horizon ? missingOutcome : '7'])
  }

  await withMocks(script, async () => {
    const { commands } = connectAs('alice')
    expect(await commands.append('first')).toBe(7)

    // The cluster has moved on, and has forgotten the client. After the failure, the client begins anew.
    horizon = 100_000
    await expect(commands.append('too old')).rejects.toMatchObject(unknown('forgotten'))
    expect(await commands.append('next')).toBe(7)
  })
})

test('many large commands wait for their turns, and do not end the connections', async () => {
  const batches: Asked[] = []
  const script: Script = (member, asked) => {
    if (asked.question.about === 'queries') answerQueries(member, asked)
    else if (member === 'a') batches.push(asked)
  }

  await withMocks(script, async () => {
    const client = connectAs('alice')
    const threeMiB = 'x'.repeat(3 * 2 ** 20)
    const calls = Array.from({ length: 5 }, async () => client.commands.append(threeMiB))

    // A client stops sending once it has 8 MiB in flight. The mocks never answer, so only three commands are sent.
    await sleep(500)
    expect(batches.length).toBe(3)

    await client.close()
    await Promise.allSettled(calls)
  })
})
