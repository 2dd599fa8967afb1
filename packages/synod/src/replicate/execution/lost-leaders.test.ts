import { expect, test } from 'vitest'
import { callTimeout, command, noLeader, startCall } from '../../../test/fixtures/replicate/forwarded-call.ts'
import type { Turn } from './job.ts'
import { readMessage } from './messages.ts'

// With `execution: 'leader'`, a command may stall or crash the leader that runs it, and must not do that to one leader
// after another. So the sender counts a leader as lost if it was replaced without refusing the call, and gives up after
// two. In these tests, member a sends a call to the leader b, and the messages are delivered by hand.
//
// `startCall` returns once a has sent its first attempt, in term 1. A process's `outbox` has the messages that it has
// sent: a's attempts, or b's refusals. `b.jobs` has the calls that b has accepted, and `responses` what the caller got.

test('a leader that is replaced and refuses the call does not count as lost', async () => {
  const { a, b, sent } = await startCall()
  b.receive(a.outbox[0])

  b.jobs[0]?.dropped(noLeader)
  for (const message of b.outbox) a.receive(message)

  // b has refused the attempt, so the call waits in a's queue to be sent again.
  expect(a.forwarder.isQueued(sent)).toBe(true)
})

test('a call is marked as suspect for its second leader', async () => {
  const { time, a } = await startCall()

  a.learn({ term: 2 })
  await time.runUntil(10)

  expect(a.outbox.map((bytes) => readMessage(bytes))).toMatchObject([{ isSuspect: false }, { isSuspect: true }])
})

test('a call that was too slow is rejected, with its time and the limit', async () => {
  const { a, b, responses } = await startCall()
  b.receive(a.outbox[0])

  b.jobs[0]?.overran(2500)
  b.jobs[0]?.dropped(noLeader)
  for (const message of b.outbox) a.receive(message)

  const message = expect.stringContaining('took 2500 ms, but `commandTimeLimit` is 2000 ms')
  expect(responses).toMatchObject([{ name: 'Rejected', detail: { code: 'too-slow' }, message }])
})

const client = { id: 'c1', sequence: 7, lowest: 7, since: 0 }

test.each([
  { sender: 'its member', first: command, again: command },
  {
    sender: 'a client, through another member,',
    first: { ...command, client },
    again: { ...command, session: 2, client },
  },
])('a call that was too slow does not run again when $sender repeats it', async ({ first, again }) => {
  const { b } = await startCall()
  const attempt = { origin: 'a', attempt: 1, until: callTimeout, isSuspect: false }
  b.intake.accept({ ...attempt, command: first })
  b.jobs[0]?.overran(2500)
  b.jobs[0]?.applied()

  b.intake.accept({ ...attempt, attempt: 2, command: again })
  const speculation = { runCall: () => 'a run' }
  const turn = { state: { isNew: () => true }, uncommitted: { hasRunOf: () => false }, speculation }
  const operation = b.jobs[1]?.start(turn as unknown as Turn)

  expect(operation).toBeUndefined()
  expect(b.outbox.map((bytes) => readMessage(bytes)).at(-1)).toMatchObject({
    attempt: 2,
    reason: { detail: { code: 'too-slow' } },
  })
})

test('a call that was too slow has an unknown outcome if another leader has it too', async () => {
  const { time, a, b, responses } = await startCall()
  b.receive(a.outbox[0])
  a.learn({ term: 2 })
  await time.runUntil(10)

  b.jobs[0]?.overran(2500)
  b.jobs[0]?.dropped(noLeader)
  for (const message of b.outbox) a.receive(message)

  expect(responses).toMatchObject([{ name: 'Unknown', detail: { code: 'too-slow' } }])
})

test('a call is not sent to a third leader', async () => {
  const { time, a, responses } = await startCall()

  // a learns of the terms 2 and 3, a few milliseconds apart. Nobody responds, so the leaders of the terms 1 and 2 are
  // lost. The test ends long before the call's timeout, so that cannot be why the call fails.
  for (const term of [2, 3]) {
    a.learn({ term })
    await time.runUntil(10 * term)
  }
  await time.runUntil(callTimeout / 2)

  // One attempt was sent in term 1, one in term 2, and none in term 3.
  expect(a.outbox).toHaveLength(2)
  expect(responses).toMatchObject([{ name: 'Unknown', detail: { code: 'abandoned' } }])
})
