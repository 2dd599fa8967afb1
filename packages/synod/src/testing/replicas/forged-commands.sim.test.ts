import { expect, test } from 'vitest'
import {
  attempt,
  forgeForClient,
  forgeForMember,
  pick,
  replicaOf,
  type CallRecord,
  type Cluster,
} from '../../../test/fixtures/replicate/forging-member.ts'
import { runsWithFaults } from '../../../test/fixtures/replicate/runs-with-faults.ts'
import { Rejected, Unknown, type Failure } from '../../core/index.ts'
import type { ClientCall } from '../../machine/index.ts'
import { systemLimits } from '../../machine/system/limits.ts'
import { finalFailure, type Call } from '../../replicate/clients/calling/call.ts'
import { isFailure, isTransient } from '../../replicate/base/failures.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: a result from a correct member means that this very command was applied, once, and a rejection means that it
// was not. Method: callers use the correct members a, b and c, and lose some responses. The faulty member d knows each
// call in advance. Before and between its attempts, d proposes commands in the name of its client, key or session.
//
// A call comes either from a client, which may send it through any member, or from a member itself. Members recognize a
// repeated call by the client's ID and `sequence` number, or by an idempotency key. d attacks those records: it sends
// other commands under the same number or key, or makes the members forget the outcome of a call.
//
// `forgeForClient` and `forgeForMember` make d's moves against one call. `attempt` proposes a command at a member, and
// returns its result or failure. A failure is either `Rejected`, which promises that the command was not applied, or
// `Unknown`, which promises nothing. `cluster.choose(n)` draws a random number below n.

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

/**
 * Retries a call until its outcome is final, as the real client from `connect` does. The faulty member strikes first,
 * or after a lost response.
 */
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

/** Checks a caller's response against the final list of applied commands. */
function checkRecord({ command, response, copies }: CallRecord, applied: readonly string[]): void {
  const times = applied.filter((entry) => entry === command).length

  // A result is the final list, up to and including this command.
  if (!isFailure(response)) {
    const result = response as readonly string[]
    expect(result.at(-1), `the result of ${command}`).toBe(command)
    expect(applied.slice(0, result.length), `the result of ${command}`).toEqual(result)
  }

  // The call itself is applied at most once, and not at all if it was rejected. But nothing can stop d from sending the
  // same command as a new call of its own. `copies` counts how often it has done so.
  const timesMax = response instanceof Rejected ? copies : copies + 1
  expect(times, `applications of ${command}, which got ${String(response)}`).toBeLessThanOrEqual(timesMax)
}

/** Returns the callers' responses. */
async function scenario(cluster: Cluster, calls: number): Promise<unknown[]> {
  const records: CallRecord[] = []
  for (let number = 1; number <= calls; number++) {
    // `since` is the count of commands that the client saw before the call, and `lowest` is the oldest call that it
    // still waits for. The client numbers its calls 2, 4, 6 and so on. So d can claim that call 5 is the lowest, which
    // makes the members forget the outcome of call 4, and does not affect call 6.
    const since = replicaOf(cluster, 'a').machine.state.commands
    const sequence = 2 * number
    // Three calls in four come from the client, and one in three has a key.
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

async function expectTrueOutcomes({ calls, disturbances }: { calls: number; disturbances: boolean }): Promise<void> {
  // The members remember only one client, so d can make them forget the real one by posing as another.
  const limits = { ...systemLimits, clients: 1 }
  const options = { ...runsWithFaults.pbft, machine, limits, disturbances }
  const responses: unknown[] = []

  await simulateReplicas(options, async (cluster) => {
    const responsesOfRun = await scenario(cluster, calls)
    responses.push(...responsesOfRun)
  })

  // Members that always respond with `Unknown` would pass every other check.
  expect(responses.some((response) => !isFailure(response))).toBe(true)
}

test('a correct member reports only true outcomes despite forged commands', async () => {
  await expectTrueOutcomes({ calls: 12, disturbances: false })
})

test('a correct member reports only true outcomes despite forged commands, crashes and partitions', async () => {
  await expectTrueOutcomes({ calls: 6, disturbances: true })
})
