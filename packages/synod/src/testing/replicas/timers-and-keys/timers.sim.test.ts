import { expect, test } from 'vitest'
import { calm, hour, jobMachine } from '../../../../test/fixtures/replicate/timer-machines.ts'
import type { CommandContext } from '../../../api/index.ts'
import { versioned } from '../../../machine/plain/versioned.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// Timers fire on time without burdening the cluster, and mistakes in them are reported.
//
// In `jobMachine`, the command `add` schedules `count` timers (by default one), with consecutive IDs from `id` on.
// After `delay`, each runs the command `run`, which rejects a negative ID.

test('a pending timer causes no writes, and fires on time although the leader’s clock is wrong', async () => {
  await simulateReplicas({ ...calm, machine: jobMachine }, async (replicas) => {
    const member = replicas.replica('a')
    await member.commands.add({ id: 1, delay: 6000 })

    const leader = member.members.find(({ leads }) => leads)?.name ?? ''
    for (const skew of [hour, -hour]) {
      replicas.skewClock(leader, skew)
      await replicas.sleep(1500)
    }

    // From 3 to 5 seconds, nothing is written.
    const { decidedIndex } = member.metrics()
    await replicas.sleep(2000)
    expect(member.metrics()).toMatchObject({ decidedIndex, commands: 1 })

    // The timer is due at 6 seconds, and counts as the second command.
    await replicas.sleep(1700)
    expect(member.metrics().commands).toBe(2)
  })
})

test('a backlog of timers lets callers through, and a rejected timer is reported', async () => {
  await simulateReplicas({ ...calm, machine: jobMachine }, async (replicas) => {
    const member = replicas.replica('a')
    // All 200 timers are due at once. The first has a negative ID, and is rejected.
    await member.commands.add({ id: -1, delay: 500, count: 200 })
    for await (const event of member.events({ all: true })) {
      if (event.type !== 'timer-rejected') continue
      expect(event).toMatchObject({ name: 'job -1', command: ['run', { id: -1 }], error: { message: 'no such job' } })
      // The stack trace begins in the machine's own file, on the line after the message.
      expect(event.error.cause).toMatchObject({ stack: expect.stringMatching(/^.*\n.*timer-machines\.ts/) })
      break
    }

    // This command is applied long before the backlog is through.
    await member.commands.add({ id: 1000 })
    expect(member.metrics().commands).toBeLessThan(150)
  })
})

let counted = 0
const farFuture = 8e15

// Each row has the expected error, and a mistake: an event that differs between executions, or a misspelled command.
test.each([
  ['is not deterministic', ({ emit }: CommandContext) => emit(counted++)],
  ['no command named rnu', ({ schedule }: CommandContext) => schedule('t', farFuture, ['rnu'])],
])('the simulation reports a faulty request: %s', async (message, request) => {
  const faulty = versioned({
    version: 1,
    initial: () => 0,
    commands: {
      run(state: number, _: undefined, context: CommandContext) {
        request(context)
        return state
      },
    },
  })

  const run = simulateReplicas(
    { ...calm, machine: faulty, members: ['a'] },
    async (replicas) => void (await replicas.replica().commands.run()),
  )

  await expect(run).rejects.toThrow(message)
})
