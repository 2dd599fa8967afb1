import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../../core/index.ts'
import { reply } from '../../machine/index.ts'
import type { EffectDetails } from '../../replicate/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// An _effect_ is work outside the state machine. A command requests it, and the leader passes it to `perform`.
//
// Goal: each effect is performed even if leaders fail. Method: each command sends an email, under random faults.
// `replicas.replica()` without a name picks any running member, and `heal()` ends the faults.

/** While faults are injected, a proposal may be rejected, or end with an unknown outcome. Any other error is a bug. */
function ignoreClusterFailure(error: unknown): undefined {
  if (error instanceof Rejected || error instanceof Unknown) return undefined
  throw error
}

test('effects are performed by the leader, and none is lost with it', async () => {
  /** The recipient of each effect, by the effect's ID. */
  const sent = new Map<number, string>()
  const machine = {
    initial: () => 0,
    // `reply` takes the next state, the response for the caller, and the effects.
    apply: (count: number, to: string) => reply(count + 1, count, [{ to }]),
  }

  // A delivery takes simulated time, so that faults can interrupt it. That needs `replicas.sleep`, which exists only
  // once the simulation has started. So the scenario below replaces this placeholder.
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
      const recipient = `m${i}`
      const response = await replicas.replica().propose(recipient).catch(ignoreClusterFailure)
      if (response !== undefined) accepted.push(recipient)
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
