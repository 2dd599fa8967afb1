import { setTimeout as sleep } from 'node:timers/promises'
import type { Client, Condition, Written } from '@synod/client'
import { Rejected } from '@synod/client'
import type { Unknown } from '@synod/client'
import type { RandomState } from 'synod/internal/core'
import { check as checkHistory, Recorder, register, verdictText } from 'synod/internal/history'
import type { RegisterOperation, RegisterResult } from 'synod/internal/history'
import { chance, pick } from 'synod/internal/simulator'
import { scenarioHost } from '../../../packages/server/src/simulation/os/speeds.ts'
import { isFailure, root, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// The workloads of the campaign `server` that write keys. A _trial_ is the run of one seed, and holds what its
// workloads share:
//
// - `trial.connect` creates a client. Its optional arguments are the user, such as `root`, and the member to try first.
// - `trial.call` makes a call, and returns its result or, instead of throwing, its failure.
// - `trial.markInForce` asserts nothing. It only records that the seed has put a guarantee to the test.
//
// `think` pauses for a random time.

const keys = ['kv/a', 'kv/b', 'kv/c']

/** What the clients of the registers do in one seed. */
export interface RegisterLoad {
  /** The shares of the writes and of the compare-and-sets. All other calls are reads. */
  readonly shares: { readonly write: number; readonly cas: number }
  /** If set, some calls have this timeout, which can expire at any step of a call, even without a fault. */
  readonly shortTimeoutMs?: number | undefined
}

const usualLoad: RegisterLoad = { shares: { write: 0.3, cas: 0.2 } }
/** With many more unknown outcomes, the search for a linearization would take too long. */
const shareWithShortTimeout = 0.2

export function drawRegisterLoad(random: RandomState): RegisterLoad {
  const lopsided = [
    { write: 0.6, cas: 0 },
    { write: 0.1, cas: 0.6 },
    { write: 0.1, cas: 0.05 },
  ]
  return {
    shares: pick(random, [usualLoad.shares, ...lopsided]),
    shortTimeoutMs: chance(random, 0.7) ? pick(random, [5, 50, 500, 3000]) : undefined,
  }
}

/**
 * Treats each of a few keys as a register: a single value that clients read, write and compare-and-set (`cas`). It
 * records when each call began and ended, and `check` verifies at the end that each key's history is linearizable.
 */
export class Registers {
  private readonly trial: Trial
  private readonly load: RegisterLoad
  private readonly recorders = keys.map((key) => ({
    key,
    recorder: new Recorder<RegisterOperation, RegisterResult>('register'),
  }))
  private sessionCount = 0
  /** Every write uses a new number as its value, so that a read reveals exactly which write it has seen. */
  private lastValue = 0

  constructor(trial: Trial, load: RegisterLoad = usualLoad) {
    this.trial = trial
    this.load = load
  }

  /** The workload of the simulated process `name`. Several processes run it at once. */
  async run(name: string): Promise<void> {
    const { trial } = this
    const { shares, shortTimeoutMs } = this.load
    await using client = trial.connect()
    await using impatientClient = shortTimeoutMs === undefined ? undefined : trial.connectImpatiently(shortTimeoutMs)
    // In a history, a session makes one call at a time. A call from before a crash may still take effect, so after each
    // restart the process needs a new session.
    this.sessionCount++
    const session = `${name}/${this.sessionCount}`
    // This client's guess at each key's value, which its next compare-and-set expects. A wrong guess does no harm.
    const guesses = new Map<string, RegisterResult>()

    while (!trial.isEnding) {
      for (const { key, recorder } of this.recorders) {
        this.lastValue++
        const value = String(this.lastValue)
        const operation = drawOperation(shares, value, guesses.get(key) ?? null)

        recorder.invoke(session, trial.now, operation)
        const isImpatient = impatientClient !== undefined && Math.random() < shareWithShortTimeout
        const outcome = isImpatient
          ? await this.performImpatiently(impatientClient, key, operation)
          : await trial.call(name, operation.type, async () => this.perform(client, key, operation))

        if (!isFailure(outcome)) {
          recorder.ok(session, trial.now, outcome)
          guesses.set(key, operation.type === 'read' ? outcome : value)
        } else if (outcome instanceof Rejected) {
          recorder.rejected(session, trial.now, outcome.message)
          // The checks of the watches verify later that a rejected value was never stored.
          trial.rejectedValues.add(value)
        } else {
          recorder.unknown(session, trial.now, outcome.message)
        }

        await think(400)
      }
    }
  }

  /** Returns the value for a read (null if the key is absent), null for a write, and whether a `cas` succeeded. */
  private async perform(client: Client, key: string, operation: RegisterOperation): Promise<RegisterResult> {
    if (operation.type === 'read') return (await client.get(key))?.value ?? null

    if (operation.type === 'write') {
      this.recordWrite(await client.put(key, String(operation.value)))
      return null
    }

    const condition: Condition =
      operation.from === null ? { key, exists: false } : { key, value: String(operation.from) }
    const outcome = await client.transaction({ if: [condition], do: [{ put: key, value: String(operation.to) }] })
    if (outcome.succeeded) this.recordWrite(outcome)
    return outcome.succeeded
  }

  /** Like `perform`, but returns the failure, which even a healthy cluster may cause. */
  private async performImpatiently(
    client: Client,
    key: string,
    operation: RegisterOperation,
  ): Promise<RegisterResult | Rejected | Unknown> {
    try {
      return await this.perform(client, key, operation)
    } catch (error) {
      if (!isFailure(error)) throw error

      this.trial.count(`calls with a short timeout that failed as ${error.name}`)
      return error
    }
  }

  /** Lists an acknowledged write for the checks of the watches, which expect to see its revision. */
  private recordWrite({ revision }: Written): void {
    this.trial.writes.push({ revision, at: this.trial.now })
  }

  /** Throws a violation unless every key's history is linearizable. */
  check(): void {
    // A run without a successful write proves nothing, so only other runs count as a test of this guarantee.
    if (this.trial.writes.length > 0) this.trial.markInForce('reads and writes are linearizable')
    for (const { key, recorder } of this.recorders) {
      const verdict = checkHistory(recorder.history(), register())
      if (verdict.outcome !== 'linearizable')
        throw violation('reads and writes are linearizable', `${key}: ${verdictText(verdict, register())}`)
    }
  }
}

/** `value` is what a write would store. `guess` is what a compare-and-set would expect, with null for an absent key. */
function drawOperation(shares: RegisterLoad['shares'], value: string, guess: RegisterResult): RegisterOperation {
  const dice = Math.random()
  if (dice < shares.write) return { type: 'write', value }
  if (dice < shares.write + shares.cas) return { type: 'cas', from: guess, to: value }
  return { type: 'read' }
}

/**
 * Writes large values, so that the members' journals keep needing new files. The client starts at the member with the
 * index `firstMember`. It never reads, so only its writes can tell it that this member has failed.
 */
export async function writeBulk(trial: Trial, name: string, firstMember: number): Promise<void> {
  const value = new Uint8Array(12_000)

  // A run has two phases: random faults until the world is healed, and then a lasting outage of one member. In the
  // first phase, a client may fail over to another member. So the second phase gets a new client that starts at
  // `firstMember` again, to make sure that the member with the outage has a writer.
  const phaseEndConditions = [() => trial.isHealed, () => trial.isEnding]
  for (const isPhaseOver of phaseEndConditions) {
    await using client = trial.connect(root, firstMember)
    while (!isPhaseOver()) {
      await trial.call(name, 'large write', async () => client.put('bulk', value))
      await think(1500)
    }
  }
}

/** Makes `count` small writes from the scenario itself. They start 40 ms apart, so each gets a log entry of its own. */
export async function writeBurst(trial: Trial, count: number): Promise<void> {
  await using client = trial.connect()
  const write = async (i: number): Promise<void> => {
    await sleep(40 * i)
    await trial.call(scenarioHost, 'write', async () => client.put('burst', ''))
  }
  await Promise.all(Array.from({ length: count }, async (_, i) => write(i)))
}
