import { expect, test } from 'vitest'
import {
  callTimeout,
  command,
  electionTimeout,
  noLeader,
  ScriptedProcess,
  startCall,
} from '../../../test/fixtures/replicate/forwarded-call.ts'
import { Rejected, Unknown } from '../../core/index.ts'

// With `execution: 'leader'`, a member's forwarder sends each call to the leader, and sends another attempt if there is
// no response within half an election timeout. The leader turns the call into a job. If the job is dropped with
// `Rejected`, it was certainly not applied, and the leader sends a refusal. After `Unknown`, it stays silent.
//
// These tests check that a call is reported as `Rejected` only if none of its attempts can be applied. They deliver the
// messages between member a and the leader b by hand, and end b's jobs in place of its executor.
//
// `startCall` returns once the first attempt is in `a.outbox`. An outbox lists all messages that a member has sent, so
// b's has its refusals. `responses` lists what the caller has been told. `learn` changes a member's view of who leads.

const noSpace: Rejected = new Rejected('the disk is full', { code: 'no-space' })

const timedOut = new Unknown('timed out', { code: 'timeout' })

test('a call is rejected if its only attempt is refused', async () => {
  const { a, b, responses } = await startCall()

  b.receive(a.outbox[0])
  b.jobs[0]?.dropped(noSpace)
  a.receive(b.outbox[0])

  expect(responses).toMatchObject([{ name: 'Rejected', detail: { code: 'no-space' } }])
})

test('a call that waits for other code is rejected before its deadline, with no attempt in flight', async () => {
  const { time, a, b, responses } = await startCall()
  const outdated = new Rejected('the leader has older code', { code: 'version-pending' })

  // Member b refuses each attempt, until shortly before the call's deadline.
  for (let now = 0; now < callTimeout - electionTimeout / 2; now += 50) {
    for (const request of a.outbox.splice(0)) b.receive(request)
    for (const job of b.jobs.splice(0)) job.dropped(outdated)
    for (const refusal of b.outbox.splice(0)) a.receive(refusal)
    await time.runUntil(now + 50)
  }

  expect(responses).toMatchObject([{ name: 'Rejected', detail: { code: 'version-pending' } }])
})

test('a job that may still be applied is not refused', async () => {
  const { a, b } = await startCall()

  b.receive(a.outbox[0])
  b.jobs[0]?.dropped(timedOut)

  expect(b.outbox).toEqual([])
})

test('a call ends as unknown if only its later attempt is refused', async () => {
  const { time, a, b, responses } = await startCall()
  b.receive(a.outbox[0])
  b.jobs[0]?.dropped(timedOut)

  // Without a response, a sends a second attempt.
  await time.runUntil(electionTimeout)
  b.receive(a.outbox[1])
  b.jobs[1]?.dropped(noSpace)
  a.receive(b.outbox[0])

  expect(responses).toMatchObject([{ name: 'Unknown' }])
})

test('a duplicate of an accepted request is not refused', async () => {
  const { a, b } = await startCall()
  b.receive(a.outbox[0])
  b.jobs[0]?.applied()

  // A member that does not lead would normally refuse, but this call has already been applied.
  b.learn({ leading: false })
  b.receive(a.outbox[0])

  expect(b.outbox).toEqual([])
})

test('a duplicate is not refused after the leader has restarted', async () => {
  const { time, a, b } = await startCall()
  b.receive(a.outbox[0])

  // The new process cannot know whether the previous one has applied the call.
  const restarted = new ScriptedProcess('b', time, { isLeading: false })
  restarted.receive(a.outbox[0])

  expect(restarted.outbox).toEqual([])
})

test('a duplicate of a refused request does not run, also in a later term', async () => {
  const { a, b } = await startCall()
  b.receive(a.outbox[0])
  b.jobs[0]?.dropped(noSpace)

  b.receive(a.outbox[0])
  b.learn({ term: 3 })
  b.receive(a.outbox[0])

  expect(b.jobs).toHaveLength(1)
})

test('a duplicate of a refusal says nothing about a later attempt', async () => {
  const { time, a, b, sent, responses } = await startCall()
  b.receive(a.outbox[0])
  b.jobs[0]?.dropped(noLeader)
  a.receive(b.outbox[0])
  // A call is queued if all of its attempts were refused, so that none is in flight.
  expect(a.forwarder.isQueued(sent)).toBe(true)

  // The call is sent again, and then the first refusal arrives once more.
  await time.runUntil(electionTimeout)
  a.receive(b.outbox[0])
  expect(a.forwarder.isQueued(sent)).toBe(false)

  await time.runUntil(2 * callTimeout)
  expect(responses).toMatchObject([{ name: 'Unknown' }])
})

test('a call with several attempts ends as unknown if its session has expired', async () => {
  const { time, a, responses } = await startCall()

  // Member a sends a second attempt. Then it applies the call without an outcome, which means an expired session.
  await time.runUntil(electionTimeout)
  a.forwarder.concluded(command, undefined)

  expect(responses).toMatchObject([{ name: 'Unknown', detail: { code: 'forgotten' } }])
})
