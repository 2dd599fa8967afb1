import { setTimeout as sleep } from 'node:timers/promises'
import type { Client, Condition, Written } from '@synod/client'
import { Rejected } from '@synod/client'
import { check, Recorder, register, verdictText } from 'synod/internal/history'
import type { RegisterOperation, RegisterResult } from 'synod/internal/history'
import { scenarioHost } from '../os/speeds.ts'
import { isFailure, root, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

const keys = ['kv/a', 'kv/b', 'kv/c']

/**
 * A workload of the campaign that reads, writes and compare-and-sets a few keys. It records each key's history, and
 * `check` verifies at the end that it is linearizable.
 */
export class Registers {
  private readonly trial: Trial
  private readonly recorders = keys.map((key) => ({
    key,
    recorder: new Recorder<RegisterOperation, RegisterResult>('register'),
  }))
  private lastSession = 0
  private lastValue = 0

  constructor(trial: Trial) {
    this.trial = trial
  }

  /** The workload of the simulated process `name`. Several processes run it at once. */
  async run(name: string): Promise<void> {
    const { trial } = this
    await using client = trial.connect()
    // After a crash, the process is a new client, whose earlier call may still take effect.
    this.lastSession++
    const session = `${name}/${this.lastSession}`
    // What this client believes each key to hold. A compare-and-set expects that value.
    const seen = new Map<string, RegisterResult>()

    while (!trial.isEnding) {
      for (const { key, recorder } of this.recorders) {
        this.lastValue++
        const value = String(this.lastValue)
        const operation = drawOperation(value, seen.get(key) ?? null)

        recorder.invoke(session, trial.now, operation)
        const outcome = await trial.call(name, operation.type, async () => this.perform(client, key, operation))

        if (!isFailure(outcome)) {
          recorder.ok(session, trial.now, outcome)
          seen.set(key, operation.type === 'read' ? outcome : value)
        } else if (outcome instanceof Rejected) {
          recorder.rejected(session, trial.now, outcome.message)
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

  private recordWrite({ revision }: Written): void {
    this.trial.writes.push({ revision, at: this.trial.now })
  }

  check(): void {
    if (this.trial.writes.length > 0) this.trial.markInForce('reads and writes are linearizable')
    for (const { key, recorder } of this.recorders) {
      const verdict = check(recorder.history(), register())
      if (verdict.outcome !== 'linearizable')
        throw violation('reads and writes are linearizable', `${key}: ${verdictText(verdict, register())}`)
    }
  }
}

/** `value` is new, and `lastSeen` is what this client believes the key to hold. */
function drawOperation(value: string, lastSeen: RegisterResult): RegisterOperation {
  const dice = Math.random()
  if (dice < 0.3) return { type: 'write', value }
  if (dice < 0.5) return { type: 'cas', from: lastSeen, to: value }
  return { type: 'read' }
}

/**
 * Writes large values, so that journals need new files. The client starts at the member with the index `first`. It
 * never reads, so only its writes can tell it that a member has failed.
 */
export async function writeBulk(trial: Trial, name: string, first: number): Promise<void> {
  const value = new Uint8Array(12_000)
  // The first client writes until the random faults are over, and may fail over meanwhile. The second one starts at
  // the member `first` again, so that each member has a writer when the lasting outage of one member begins.
  for (const isOver of [() => trial.isHealed, () => trial.isEnding]) {
    await using client = trial.connect(root, first)
    while (!isOver()) {
      await trial.call(name, 'large write', async () => client.put('bulk', value))
      await think(1500)
    }
  }
}

/** Makes small writes from the scenario itself, far enough apart to get separate log entries. */
export async function writeBurst(trial: Trial, count: number): Promise<void> {
  await using client = trial.connect()
  const write = async (i: number): Promise<void> => {
    await sleep(40 * i)
    await trial.call(scenarioHost, 'write', async () => client.put('burst', ''))
  }
  await Promise.all(Array.from({ length: count }, async (_, i) => write(i)))
}
