import { expect, test } from 'vitest'
import type { CommandContext, Storage, StorageMachine } from '../../machine/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: a user's own storage runs in the simulation, and its mistakes are found at once. Method: a sum that is changed
// in place, with one mistake at a time.

/** A correct storage. `apply` changes the sum before it rejects a negative command, so that needs a rollback. */
class Sum implements Storage<{ readonly sum: number }, number, number, string> {
  readonly state = { sum: 0 }
  protected committed = 0

  apply(add: number, { random, effect }: CommandContext<string>): number {
    this.state.sum += add
    if (add < 0) throw new RangeError('less than nothing')
    effect(`added ${add}`)
    return random()
  }

  migrate(): void {
    this.state.sum *= 100
  }

  commit(): boolean {
    this.committed = this.state.sum
    return true
  }

  rollback(): void {
    this.state.sum = this.committed
  }

  digest() {
    const { sum } = this.state
    return { step: () => ({ sum, length: 0 }) }
  }

  snapshot() {
    const chunks = [new Uint8Array(Uint32Array.of(this.state.sum).buffer)]
    return { next: () => chunks.shift(), close: () => undefined }
  }

  install() {
    const bytes: number[] = []
    const finish = (): void => {
      this.state.sum = Buffer.from(bytes).readUInt32LE()
      this.committed = this.state.sum
    }
    return { write: (chunk: Uint8Array) => void bytes.push(...chunk), finish }
  }

  reset(): void {}
  close(): void {}
}

function machineOf(Kind: typeof Sum, versions = [1]): StorageMachine<{ readonly sum: number }, number, number, string> {
  return { versions, open: () => new Kind() }
}

test('a storage is upgraded, rolls back rejected commands, and has its effects performed', async () => {
  const performed = new Set<string>()
  const options = { machine: machineOf(Sum, [1, 2]), upgradeFrom: machineOf(Sum), seeds: 1, disturbances: false }

  await simulateReplicas({ ...options, perform: (effect) => performed.add(effect) }, async (replicas) => {
    await replicas.replica().propose(2)
    await expect(replicas.replica().propose(-1)).rejects.toThrow('less than nothing')

    await replicas.upgrade()
    await replicas.replica().propose(3)
    await replicas.sleep(1000)

    // The upgrade has multiplied the 2 by 100.
    for (const member of replicas.members) expect(await replicas.replica(member).read()).toEqual({ sum: 203 })
    expect([...performed]).toEqual(['added 2', 'added 3'])
  })
})

class Unpredictable extends Sum {
  private calls = 0

  override apply(): number {
    return ++this.calls
  }
}

class Irreversible extends Sum {
  override rollback(): void {}
}

class Forgetful extends Sum {
  override install() {
    return { write: () => undefined, finish: () => undefined }
  }
}

test.each([
  ['`apply` is not deterministic at the command 5', Unpredictable],
  ['a rollback does not restore the state at the command 5', Irreversible],
  ['a snapshot changes the state at the command 5', Forgetful],
])('the simulation reports that %s', async (message, Kind) => {
  const run = simulateReplicas({ machine: machineOf(Kind), seeds: 1, disturbances: false }, async (replicas) => {
    await replicas.replica().propose(5)
  })

  await expect(run).rejects.toThrow(message)
})
