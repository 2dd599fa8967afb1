import { expect, test } from 'vitest'
import { commandWith } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { present, Rejected, Unknown, type Failure } from '../../core/index.ts'
import { encodeValue, type ClientCall } from '../../machine/index.ts'
import { systemLimits } from '../../machine/system/limits.ts'
import { finalFailure, type Call } from '../../replicate/clients/call.ts'
import { isFailure, isTransient } from '../../replicate/clients/failures.ts'
import type { Replica } from '../../replicate/replica.ts'
import { simulateReplicas } from './simulate-replicas.ts'
import type { SimulatedReplicas } from './simulated-replicas.ts'

// Goal: a result from a correct member means that this very command was applied, once, and a rejection means that it
// was not. Method: callers use the correct members a, b and c, and lose some responses. The faulty member d knows each
// call in advance. Before and between its attempts, d proposes commands in the name of its client, key or session.
//
// A call comes either from a client, which may send it through any member, or from a member itself. A client numbers
// its calls with `sequence`. `lowest` is the oldest call that it still waits for, and `since` is the count of commands
// that it saw before the call. The members keep the clients' outcomes in a table, which here has room for one client.
// A member numbers its own calls in the same way, within its _session_. Any call may also have an idempotency key.
//
// `cluster.choose(n)` draws a random number below n. A failure is either `Rejected`, which promises that the command
// was not applied, or `Unknown`, which promises nothing.

/**
 * The state lists the applied commands, and a command's result is that list. d uses the commands `close` and `open`:
 * between them, every command is rejected.
 */
const machine = {
  initial: (): string[] => [],
  apply(applied: string[], command: string): string[] {
    const isClosed = applied.lastIndexOf('close') > applied.lastIndexOf('open')
    if (isClosed && command !== 'open') throw new Error('closed')
    return [...applied, command]
  },
}

const correct = ['a', 'b', 'c']

type Cluster = SimulatedReplicas<string[], string, string[]>

/** One call, and the response that its caller got. */
interface CallRecord {
  readonly command: string
  readonly client: ClientCall | undefined
  readonly key: string | undefined
  /**
   * d can send the same command as a new call of its own, and nothing can prevent that. This counts how often d may
   * have had the command applied in that way.
   */
  copies: number
  response?: unknown
}

function replicaOf(cluster: Cluster, member: string): Replica {
  return present(cluster['replicas'].get(member), `${member} has started`)
}

function pick<Item>(cluster: Cluster, items: readonly Item[]): Item {
  return items[cluster.choose(items.length)] as Item
}

/** Proposes a command at a member, under the given client's call and key. Returns the result or the failure. */
async function attempt(replica: Replica, command: string, { client, key }: Partial<CallRecord>): Promise<unknown> {
  return replica.proposer.propose(command, { client, key }).catch(asResponse)
}

function asResponse(error: unknown): Failure {
  if (isFailure(error)) return error
  throw error
}

/** Repeats a client's call as `connect` does. The faulty member strikes first, or after a lost response. */
async function callAsClient(cluster: Cluster, record: CallRecord, client: ClientCall): Promise<unknown> {
  const send = async (): Promise<unknown> => attempt(replicaOf(cluster, pick(cluster, correct)), record.command, record)

  // In half of the calls, a first attempt is made and its response is lost.
  let isInDoubt = cluster.choose(2) === 0
  if (isInDoubt) await send()
  await forgeForClient(cluster, record, client)

  for (;;) {
    const response = await send()
    if (!isFailure(response)) return response

    isInDoubt ||= response instanceof Unknown
    if (!isTransient(response)) return asSeenByCaller(response, isInDoubt)
    await cluster.sleep(100)
  }
}

/** Makes a call at a correct member, after d has struck. There is no loop, because a member does its own retries. */
async function callAsMember(cluster: Cluster, record: CallRecord): Promise<unknown> {
  const member = pick(cluster, correct)
  await forgeForMember(cluster, record, member)
  return attempt(replicaOf(cluster, member), record.command, record)
}

/** What `connect` reports for a final failure. `isInDoubt` says that an earlier attempt may have been applied. */
function asSeenByCaller(failure: Failure, isInDoubt: boolean): Failure {
  return finalFailure({ intent: { type: 'command' }, isInDoubt } as Call, failure)
}

/** Makes one of the faulty member's moves against a client's call. */
async function forgeForClient(cluster: Cluster, record: CallRecord, client: ClientCall): Promise<void> {
  const faulty = replicaOf(cluster, 'd')
  const { command, key } = record

  // In half of the cases, d first sends the call unchanged. That is only another attempt, and does not count as a copy.
  if (cluster.choose(2) === 0) await attempt(faulty, command, record)

  switch (pick(cluster, ['nothing', 'replace', 'raise lowest', 'evict', 'record a rejection'] as const)) {
    case 'nothing':
      return
    case 'replace':
      // Send another command under the call's number.
      await attempt(faulty, 'forged', { client })
      return
    case 'raise lowest': {
      // Claim that the client no longer waits for the call, so that its outcome is dropped.
      const next = client.sequence + 1
      await attempt(faulty, 'forged', { client: { ...client, sequence: next, lowest: next } })
      return
    }
    case 'evict':
      return evict(faulty)
    case 'record a rejection': {
      // Once the real outcome is evicted, try to store a rejection of the same call in its place. A recent `since`
      // makes the call look new, and the closed machine rejects it.
      await evict(faulty)
      await attempt(faulty, 'close', {})
      const since = faulty.machine.state.commands
      const response = await attempt(faulty, command, { key, client: { ...client, since } })
      if (!(response instanceof Rejected)) record.copies++
      await attempt(faulty, 'open', {})
    }
  }
}

/** Makes a call as a new client, which evicts the real client from the table. */
async function evict(faulty: Replica): Promise<void> {
  const since = faulty.machine.state.commands
  await attempt(faulty, 'forged', { client: { id: `other-${since}`, sequence: 1, lowest: 1, since } })
}

/** Makes the faulty member's two moves against a call that `member` is about to make. */
async function forgeForMember(cluster: Cluster, { command, key }: CallRecord, member: string): Promise<void> {
  const { proposer, local, machine: replicated } = replicaOf(cluster, 'd')

  // Use the call's key for another command. A key recognizes its command by a fingerprint, and `unvalidated` makes the
  // proposer send the fingerprint of the real command.
  if (key !== undefined)
    await proposer.propose('forged', { key, unvalidated: encodeValue(command, 'command') }).catch(asResponse)

  // Submit another command in the member's session, under the sequence number that the member will use next.
  const session = replicated.state.sessions.write().findLast((entry) => entry.member === member)
  if (session === undefined) return

  const sequence = Math.max(session.lowest - 1, ...session.outcomes.map(([used]) => used)) + 1
  const text = encodeValue('forged', 'command')
  await local.submit(commandWith({ session: session.number, sequence, lowest: sequence, text }))
}

function checkRecord({ command, response, copies }: CallRecord, applied: readonly string[]): void {
  const times = applied.filter((entry) => entry === command).length

  if (!isFailure(response)) {
    const result = response as readonly string[]
    expect(result.at(-1), `the result of ${command}`).toBe(command)
    expect(applied.slice(0, result.length), `the result of ${command}`).toEqual(result)
  }

  const timesMax = response instanceof Rejected ? copies : copies + 1
  expect(times, `applications of ${command}, which got ${String(response)}`).toBeLessThanOrEqual(timesMax)
}

/** Returns the callers' responses. */
async function scenario(cluster: Cluster, calls: number): Promise<unknown[]> {
  const records: CallRecord[] = []
  for (let number = 1; number <= calls; number++) {
    const since = replicaOf(cluster, 'a').machine.state.commands
    // The client uses only even numbers. The move 'raise lowest' uses the next odd one, and so affects only this call.
    const sequence = 2 * number
    const client = cluster.choose(4) > 0 ? { id: 'client', sequence, lowest: sequence, since } : undefined
    const key = cluster.choose(3) === 0 ? `key ${number}` : undefined

    const record: CallRecord = { command: `command ${number}`, client, key, copies: 0 }
    record.response = await (client === undefined
      ? callAsMember(cluster, record)
      : callAsClient(cluster, record, client))
    records.push(record)
  }

  await cluster.heal()
  const applied = await cluster.replica('a').read()
  for (const record of records) checkRecord(record, applied)
  return records.map(({ response }) => response)
}

async function expectTrueOutcomes(runs: { seeds: number; calls: number; disturbances: boolean }): Promise<void> {
  const { seeds, calls, disturbances } = runs
  const limits = { ...systemLimits, clients: 1 }
  const options = { machine, engine: 'pbft', members: ['a', 'b', 'c', 'd'], limits, seeds, disturbances } as const
  const responses: unknown[] = []

  await simulateReplicas(options, async (cluster) => {
    const responsesOfRun = await scenario(cluster, calls)
    responses.push(...responsesOfRun)
  })

  // Members that always respond with `Unknown` would pass every other check.
  expect(responses.some((response) => !isFailure(response))).toBe(true)
}

test('a correct member reports only true outcomes despite forged commands', async () => {
  await expectTrueOutcomes({ seeds: 1, calls: 4, disturbances: false })
})

test('a correct member reports only true outcomes in longer runs, also with crashes and partitions', async () => {
  await expectTrueOutcomes({ seeds: 2, calls: 25, disturbances: false })
  await expectTrueOutcomes({ seeds: 1, calls: 15, disturbances: true })
})
