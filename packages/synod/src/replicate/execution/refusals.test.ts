import { expect, test } from 'vitest'
import { ManualTime } from '../../../test/fixtures/replicate/manual-time.ts'
import { commandWith } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { present, Rejected, Unknown, type EngineStatus, type Failure } from '../../core/index.ts'
import { Handlers } from '../../machine/handlers.ts'
import type { Outcome } from '../../machine/index.ts'
import { newestLevel, rulesAt } from '../../machine/log/levels.ts'
import { Signals } from '../signals.ts'
import type { SentCommand } from './execution.ts'
import { Forwarder } from './forwarder.ts'
import { Intake } from './intake.ts'
import type { Job, Turn } from './job.ts'
import { readMessage } from './messages.ts'

// With `execution: 'leader'`, only the leader runs commands. A member's _forwarder_ sends each call to the leader's
// _intake_, and sends another attempt if there is no response within half an election timeout. The intake turns the
// call into a _job_ for the executor. If the job is dropped with `Rejected`, it was certainly not applied, and the
// intake sends a _refusal_. If it is dropped with `Unknown`, the intake stays silent.
//
// Goal: a call is reported as `Rejected` only if none of its attempts can be applied. Method: the forwarder of member a
// talks to the intake of member b. The test delivers their messages, and plays b's executor.

const electionTimeout = 1000
const timeout = 20_000
const command = commandWith({ text: '["add"]' })
const handlers = new Handlers({ commands: { add: () => undefined } }, 1)

const noSpace = new Rejected('the disk is full', { code: 'no-space' })
const noLeader = new Rejected('no leader', { code: 'no-leader' })
const timedOut = new Unknown('timed out', { code: 'timeout' })

/** The parts of one process. It believes that b leads term 1. */
class Process {
  readonly signals = new Signals()
  /** The messages that this process has sent: a's attempts, or b's refusals. */
  readonly outbox: Uint8Array[] = []
  /** The calls that this process has accepted as the leader. */
  readonly jobs: Job[] = []
  readonly status: { leader: string | undefined; leading: boolean; term: number }
  readonly intake: Intake
  readonly forwarder: Forwarder

  constructor(self: string, time: ManualTime, { isLeading = self === 'b' } = {}) {
    const { signals } = this
    this.status = { leader: 'b', leading: isLeading, term: 1 }

    const member = {
      self,
      status: this.status as EngineStatus,
      now: time.now,
      alarm: time.alarm,
      electionTimeout,
      closingRefusal: undefined,
      enter: (call: () => void) => call(),
      requestTick: () => queueMicrotask(() => this.forwarder.sendWaiting()),
      sendToPeer: (_: string, bytes: Uint8Array) => this.outbox.push(bytes.slice()) > 0,
    }
    this.intake = new Intake({ member, handlers, signals, executor: { add: (job) => this.jobs.push(job) } })

    const machine = { rules: rulesAt(newestLevel) }
    this.forwarder = new Forwarder({ member, handlers, signals, machine, intake: this.intake })
    signals.statusChanged.emit()
  }

  receive(bytes: Uint8Array | undefined): void {
    const message = readMessage(present(bytes, 'a message was sent'))
    if (message.type === 'requests') this.intake.receive('a', message)
    else this.forwarder.refused(message)
  }

  learn(status: Partial<Process['status']>): void {
    Object.assign(this.status, status)
    this.signals.statusChanged.emit()
  }
}

/** Starts a call on member a, and returns once its first attempt is in a's outbox. `responses` has what its caller gets. */
async function startCall() {
  const time = new ManualTime()
  const a = new Process('a', time)
  const b = new Process('b', time)

  const responses: (Failure | Outcome | undefined)[] = []
  const sent: SentCommand = {
    session: command.session,
    sequence: command.sequence,
    until: timeout,
    unvalidated: undefined,
    applied: (outcome) => responses.push(outcome),
    failed: (failure) => responses.push(failure),
    readable: () => undefined,
  }
  a.forwarder.send(command, sent)
  await time.runUntil(1)

  return { time, a, b, sent, responses }
}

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
  for (let now = 0; now < timeout - electionTimeout / 2; now += 50) {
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

  b.learn({ leading: false })
  b.receive(a.outbox[0])

  expect(b.outbox).toEqual([])
})

test('a duplicate is not refused after the leader has restarted', async () => {
  const { time, a, b } = await startCall()
  b.receive(a.outbox[0])

  const restarted = new Process('b', time, { isLeading: false })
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

  await time.runUntil(2 * timeout)
  expect(responses).toMatchObject([{ name: 'Unknown' }])
})

test('a call with several attempts ends as unknown if its session has expired', async () => {
  const { time, a, responses } = await startCall()

  await time.runUntil(electionTimeout)
  a.signals.concluded.emit({ call: command, outcome: undefined })

  expect(responses).toMatchObject([{ name: 'Unknown', detail: { code: 'forgotten' } }])
})

// A command may stall or crash the leader that runs it, and must not do that to one leader after another. So the
// forwarder counts the leaders that were replaced without refusing the call as _lost_, and gives up after two.

/** Lets b run the call's command, and then be replaced as the leader, which drops the job. */
function runAndBeReplaced(b: Process, { commandMs }: { commandMs: number }): void {
  let now = 0
  const turn = {
    state: { isNew: () => true },
    uncommitted: { hasRunOf: () => false },
    speculation: { runCall: () => (now += commandMs) },
    member: { now: () => now },
  }

  b.jobs[0]?.start(turn as unknown as Turn)
  b.jobs[0]?.dropped(noLeader)
}

test('a leader that is replaced after a quick command does not count as lost', async () => {
  const { a, b, sent } = await startCall()
  b.receive(a.outbox[0])

  runAndBeReplaced(b, { commandMs: 1 })
  for (const message of b.outbox) a.receive(message)

  // b has refused the attempt.
  expect(a.forwarder.isQueued(sent)).toBe(true)
})

test('a leader that is replaced after a slow command counts as lost', async () => {
  const { a, b } = await startCall()
  b.receive(a.outbox[0])

  runAndBeReplaced(b, { commandMs: electionTimeout })

  // The command may have caused the election, so b sends no refusal.
  expect(b.outbox).toEqual([])
})

test('a call is not sent to a third leader', async () => {
  const { time, a, responses } = await startCall()

  // The terms 2 and 3 follow, a few milliseconds apart. Nobody responds, so the leaders of the terms 1 and 2 are lost.
  for (const term of [2, 3]) {
    a.learn({ term })
    await time.runUntil(10 * term)
  }
  await time.runUntil(timeout / 2)

  expect(a.outbox).toHaveLength(2)
  expect(responses).toMatchObject([{ name: 'Unknown', detail: { code: 'abandoned' } }])
})
