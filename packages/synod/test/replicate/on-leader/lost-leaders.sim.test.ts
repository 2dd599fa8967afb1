import { expect, test } from 'vitest'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import type { SimulatedReplicas } from '../../../src/testing/replicas/simulated-replicas.ts'
import { elect } from '../../fixtures/replicate/leadership.ts'
import { withoutFaults, notesMachine, type Hooks } from '../../fixtures/replicate/notes-machine.ts'

// With `execution: 'leader'`, a call or a timer is retried if its leader is lost. But the command itself may be what
// kills the leader, so the retries are limited. In `notesMachine`, `add` stores a note and returns the number of notes.

type Cluster = Pick<SimulatedReplicas<unknown, never, unknown>, 'members' | 'crash' | 'start' | 'sleep'> & {
  replica(member: string): { readonly leads: boolean }
}

/**
 * Kills each leader that runs the command `add` with this note, up to `maxKills` of them. They restart soon. Returns a
 * list that collects their names.
 */
function killLeadersThatAdd(
  poisoned: string,
  { replicas, hooks, maxKills }: { readonly replicas: Cluster; readonly hooks: Hooks; readonly maxKills: number },
): string[] {
  const killed: string[] = []
  const down = new Set<string>()

  const restart = async (member: string): Promise<void> => {
    await replicas.sleep(1000)
    replicas.start(member)
    down.delete(member)
  }

  hooks.running = (note) => {
    const leader = replicas.members.find((member) => !down.has(member) && replicas.replica(member).leads)
    if (note !== poisoned || killed.length === maxKills || leader === undefined) return

    killed.push(leader)
    down.add(leader)
    replicas.crash(leader)
    void restart(leader)
  }
  return killed
}

test('a call survives the loss of the leader that runs it', async () => {
  const hooks: Hooks = { running: () => undefined }

  await simulateReplicas({ ...withoutFaults, machine: notesMachine(hooks) }, async (replicas) => {
    await elect(replicas, 'a')
    const killed = killLeadersThatAdd('once', { replicas, hooks, maxKills: 1 })

    expect(await replicas.replica('b').commands.add('once')).toBe(1)
    expect(killed).toEqual(['a'])
  })
})

test.each(['raft', 'multi-paxos'] as const)('a call is abandoned after two lost leaders, on %s', async (engine) => {
  const hooks: Hooks = { running: () => undefined }
  const members = ['a', 'b', 'c', 'd', 'e']

  await simulateReplicas({ ...withoutFaults, engine, members, machine: notesMachine(hooks) }, async (replicas) => {
    /** Makes the poisoned call at e, and returns its error and the leaders that it has killed. */
    const callAtE = async (): Promise<{ error: unknown; killed: string[] }> => {
      await elect(replicas, 'a')
      // The poison would kill a third leader, if the call reached one.
      const killed = killLeadersThatAdd('poison', { replicas, hooks, maxKills: 3 })
      const error = await replicas
        .replica('e')
        .commands.add('poison')
        .catch((thrown: unknown) => thrown)
      await replicas.sleep(2000)
      return { error, killed }
    }

    // If e itself is elected and killed, the call ends with it and proves nothing, so try again.
    let attempt = await callAtE()
    while (attempt.killed.includes('e')) attempt = await callAtE()

    expect(attempt.error).toMatchObject({ name: 'Unknown', detail: { code: 'abandoned' } })
    expect(attempt.killed).toHaveLength(2)
    expect(await replicas.replica('e').commands.add('next')).toBe(1)
  })
})

test('a timer that kills three leaders is kept as failed, and its neighbors fire', async () => {
  const hooks: Hooks = { running: () => undefined }

  await simulateReplicas({ ...withoutFaults, machine: notesMachine(hooks) }, async (replicas) => {
    // The poison would kill a fourth leader, if the timer reached one.
    const killed = killLeadersThatAdd('poison', { replicas, hooks, maxKills: 4 })
    // `plan` sets timers. Each adds its name as a note after the given number of milliseconds.
    await replicas.replica().commands.plan([
      ['before', 500],
      ['poison', 500],
      ['after', 500],
    ])
    await replicas.sleep(15_000)

    const member = replicas.replica('a')
    expect(killed).toHaveLength(3)
    expect(await member.queries.all()).toEqual(['before', 'after'])
    expect(await member.failedTimers()).toMatchObject([
      { name: 'poison', error: expect.stringContaining('3 leaders were lost') },
    ])

    // Once the timer is harmless, an operator can retry it.
    hooks.running = () => undefined
    expect(await member.retryTimers(['poison'])).toEqual(['poison'])
    await replicas.sleep(1000)
    expect(await member.queries.all()).toEqual(['before', 'after', 'poison'])
    expect(await member.failedTimers()).toEqual([])
  })
})
