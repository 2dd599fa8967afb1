import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../../core/index.ts'
import { reply } from '../../machine/index.ts'
import type { EffectDetails } from '../../replicate/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: each effect is performed even if leaders fail. Method: each command sends an email, under random faults.
// `replicas.replica()` without a name picks any running member, and `heal()` ends the faults.

test('effects are performed by the leader, and none is lost with it', async () => {
  /** The recipient of each effect, by the effect's ID. */
  const sent = new Map<number, string>()
  const machine = {
    initial: () => 0,
    apply: (count: number, to: string) => reply(count + 1, count, [{ to }]),
  }
  // A delivery takes simulated time, so that faults can interrupt it. Only the scenario can sleep, so it sets this.
  let waitForDelivery = async (): Promise<void> => undefined
  const perform = async ({ to }: { to: string }, { id, signal }: EffectDetails): Promise<void> => {
    await waitForDelivery()
    signal.throwIfAborted()
    // An effect may be repeated, but its ID must always stand for the same email.
    if (sent.has(id)) expect(sent.get(id)).toBe(to)
    sent.set(id, to)
  }

  await simulateReplicas({ machine, perform, seeds: 1 }, async (replicas) => {
    waitForDelivery = async () => replicas.sleep(100)
    const accepted: string[] = []
    for (let i = 0; i < 40; i++) {
      const position = await replicas
        .replica()
        .propose(`m${i}`)
        .catch((error: unknown) => {
          // Failures are expected while faults are injected.
          if (!(error instanceof Rejected || error instanceof Unknown)) throw error
          return undefined
        })
      if (position !== undefined) accepted.push(`m${i}`)
      await replicas.sleep(20)
    }

    await replicas.heal()
    while (replicas.replica().metrics().waitingEffects > 0) await replicas.sleep(100)
    expect(accepted).not.toEqual([])
    expect([...sent.values()]).toEqual(expect.arrayContaining(accepted))
    // No email was sent under two IDs.
    expect(new Set(sent.values()).size).toBe(sent.size)
  })
})
