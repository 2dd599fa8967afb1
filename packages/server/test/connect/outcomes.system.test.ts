import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { withScriptedMember } from '../fixtures/connect/scripted-member.ts'
import { rejected, unknown } from '../fixtures/ledger.ts'

// Goal: a client never confuses `rejected` (certainly not applied) with `unknown` (perhaps applied). Method: a mock
// member in simulated time, which reacts to each attempt of a call with the next of its `steps`: `drop` closes the
// connection, `hold` never responds, `ok` succeeds, and any other step rejects the call with that code.

// The client retries after `drop` and `overloaded`. After a `drop`, the first attempt may have been applied, and most
// rejections of a later attempt say nothing about that. The exception is `thrown`: the command has run and thrown, and
// the members record that outcome for all of its attempts.
test.each([
  { steps: ['invalid'], failure: rejected('invalid') },
  { steps: ['overloaded', 'invalid'], failure: rejected('invalid') },
  { steps: ['drop', 'thrown'], failure: rejected('thrown') },
  { steps: ['drop', 'invalid'], failure: unknown('disconnected') },
  { steps: ['drop', 'overloaded', 'undeclared'], failure: unknown('disconnected') },
  // `expired` means that the members have forgotten this client. Another attempt could apply the command twice, so the
  // client must give up before it reaches the `ok`.
  { steps: ['drop', 'expired', 'ok'], failure: unknown('forgotten') },
  { steps: ['hold'], failure: unknown('timeout') },
])('a command is rejected only if no attempt can be applied: $steps', async ({ steps, failure }) => {
  await withScriptedMember({ steps }, async ({ commands }) => {
    await expect(commands.add('')).rejects.toMatchObject(failure)
  })
})

test('an abort leaves a command in doubt only if it was sent', async () => {
  await withScriptedMember({ steps: ['hold', 'hold'] }, async ({ commands, queries }, attempts) => {
    await expect(commands.add('', { signal: AbortSignal.abort() })).rejects.toMatchObject(rejected('aborted'))
    await expect(commands.add('', { signal: AbortSignal.timeout(100) })).rejects.toMatchObject(unknown('aborted'))
    // A query changes nothing, so it is never in doubt.
    await expect(queries.text(1, { signal: AbortSignal.timeout(100) })).rejects.toMatchObject(rejected('aborted'))

    // The first call was aborted before it was sent.
    expect(attempts).toHaveLength(2)
  })
})

test('a close leaves only the commands that were sent in doubt', async () => {
  // The client's limit on calls in flight. Further calls wait in the client, and are not sent.
  const inFlightMax = 1024

  // Without steps, the mock holds every call.
  await withScriptedMember({ steps: [] }, async (client, attempts) => {
    const { commands, queries } = client
    // Calls that were aborted no longer count as in flight.
    const abortedCalls = 2
    await commands.add('', { signal: AbortSignal.timeout(100) }).catch(() => undefined)
    await queries.text(1, { signal: AbortSignal.timeout(100) }).catch(() => undefined)

    const calls = Array.from({ length: inFlightMax + 1 }, async () => commands.add('').catch((error: unknown) => error))
    await sleep(100)
    await client.close()

    const [lastSent, neverSent] = await Promise.all(calls.slice(-2))
    expect(attempts).toHaveLength(abortedCalls + inFlightMax)
    expect(lastSent).toMatchObject(unknown('stopping'))
    expect(neverSent).toMatchObject(rejected('stopping'))
    await expect(queries.all()).rejects.toMatchObject(rejected('stopping'))
  })
})
